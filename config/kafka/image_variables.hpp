// Turns variables into broker settings, as the start scripts of the Kafka images of Apache,
// Confluent, Bitnami and wurstmeister do. The functions may block on files that the variables name.
#pragma once

#include "config/kafka/broker_settings.hpp"

namespace lance::config::kafka {

/// The system property of Java that names the JAAS file. It is kept among the broker's settings.
inline constexpr const char* jaas_file_setting = "java.security.auth.login.config";

/// Reads the JAAS file's path from the options of the JVM, which Kafka also has outside an image.
void read_java_options(const load_request& request, broker_settings& to);

/// Adds the variables. They replace the settings of a file.
void read_image_variables(const load_request& request, broker_settings& to);

/// Returns a notice if the environment configures a broker, and not only clients. Else it is empty.
[[nodiscard]] std::string unread_variables_notice(const load_request& request);

} // namespace lance::config::kafka
