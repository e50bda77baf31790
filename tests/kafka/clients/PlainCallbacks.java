import java.util.List;
import java.util.Map;
import javax.security.auth.callback.*;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;

/**
 * Gives the client 2.0 the user and the password of its JAAS configuration. The client's own
 * handler calls Subject.getSubject, which always throws on Java 25.
 */
public class PlainCallbacks implements AuthenticateCallbackHandler {
  private Map<String, ?> options;

  @Override
  public void configure(
      Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> jaas) {
    options = jaas.getFirst().getOptions();
  }

  @Override
  public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
    for (Callback each : callbacks) {
      switch (each) {
        case NameCallback name -> name.setName((String) options.get("username"));
        case PasswordCallback password ->
            password.setPassword(((String) options.get("password")).toCharArray());
        default -> throw new UnsupportedCallbackException(each);
      }
    }
  }

  @Override
  public void close() {}
}
