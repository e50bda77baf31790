# The few requests of Kafka's protocol that the wrappers send, in versions without tagged fields.
#
# The wrappers do not call lnc: only a Kafka request gives a topic the node's defaults for Kafka's
# clients, such as its retention, and only Kafka's protocol has logins with PLAIN.

export LC_ALL=C # Lengths count bytes.
trap '' PIPE
servers= wait_s=60 body=
declare -A property=()

# The put functions append to `body`, as escapes for printf.
put_int() { # bytes value
  local bit
  for ((bit = 8 * $1 - 8; bit >= 0; bit -= 8)); do
    printf -v body '%s\\x%02x' "$body" $(($2 >> bit & 255))
  done
}
put_raw() { body+=$(printf %s "$1" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g'); }
put_string() {
  ((${#1} < 32768)) || reject "a name or value is longer than 32,767 bytes"
  put_int 2 ${#1}
  put_raw "$1"
}

# The get functions read the next field of `response` into a variable.
get_int() { # bytes variable
  local hex= end=$((at + $1))
  ((end <= ${#response[@]})) || fail "the response of $server is truncated"
  while ((at < end)); do hex+=${response[at++]}; done
  printf -v "$2" %d $((16#$hex << (64 - 8 * $1) >> (64 - 8 * $1)))
}
get_string() { # variable
  local size
  get_int 2 size
  get_text "$size" "$1"
}
get_text() { # bytes variable
  local length=$1 escapes=
  ((at + length <= ${#response[@]})) || fail "the response of $server is truncated"
  while ((length-- > 0)); do escapes+=\\x${response[at++]}; done
  printf -v "$2" %b "$escapes"
}
get_ids() { # variable
  local left id ids=
  get_int 4 left
  while ((left-- > 0)); do get_int 4 id; ids+=,$id; done
  printf -v "$1" %s "${ids#,}"
}

receive() { # bytes
  at=0 response=($(timeout --foreground "$wait_s" head -c "$1" <&4 2>/dev/null | od -An -v -tx1))
  ((${#response[@]} == $1))
}

# `exchange KEY VERSION` sends `body`, and reads the response up to its first field.
exchange() {
  local fields=$body size
  body=
  put_int 4 $((10 + ${#program} + ${#fields} / 4))
  put_int 2 "$1"; put_int 2 "$2"; put_int 4 0; put_string "$program"
  printf %b "$body$fields" >&3 2>/dev/null
  body=
  receive 4 && get_int 4 size && ((size >= 4 && size <= 16 << 20)) && receive "$size" && at=4
}

request() {
  exchange "$@" ||
    fail "$server did not respond. If it needs TLS or a login, check --command-config FILE"
}

read_properties() { # file
  local part line= pattern='^([^#!=:[:space:]][^=:[:space:]]*)[[:space:]]*[=:]?[[:space:]]*(.*[^[:space:]])?'
  [[ -r $1 && ! -d $1 ]] || reject "cannot read the file $1"
  while read -r part; do
    line+=$part
    [[ $line != [^#!]*\\ ]] || { line=${line%\\}; continue; }
    [[ ! $line =~ $pattern ]] || property[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}
    line=
  done < <(head -c 1M "$1" | sed '1s/^\xef\xbb\xbf//; s/\r$//'; printf '\n\n')
}

# Prints the truststore or keystore as PEM.
store() {
  local file=${property[ssl.$1.location]}
  if [[ ${property[ssl.$1.type]^^} == PEM ]]; then
    cat -- "$file"
  else
    password=${property[ssl.$1.password]} openssl pkcs12 -in "$file" -nodes -passin env:password 2>/dev/null
  fi || reject "cannot read $file: check ssl.$1.type and ssl.$1.password. Convert a JKS file with" \
    "'keytool -importkeystore -srckeystore $file -destkeystore $1.p12 -deststoretype PKCS12'"
}

# Connects descriptors 3 and 4 to `server` through openssl. Keys reach it in pipes, not in files.
open_tls() { # host
  local options=(-quiet -no_ign_eof -nocommands -verify_quiet -verify_return_error) trusted own
  if [[ -n ${property[ssl.endpoint.identification.algorithm]-https} ]]; then
    if [[ $1 =~ ^[0-9.]+$|: ]]; then options+=(-verify_ip "$1"); else options+=(-verify_hostname "$1"); fi
  fi
  if [[ -n ${property[ssl.truststore.location]} ]]; then
    trusted=$(store truststore) || exit
    options+=(-CAfile /dev/fd/5 -no-CApath -no-CAstore -partial_chain)
  fi
  if [[ -n ${property[ssl.keystore.location]} ]]; then
    own=$(store keystore) || exit
    options+=(-cert /dev/fd/6 -key /dev/fd/7 -cert_chain /dev/fd/8 -pass env:password)
  fi
  coproc tls {
    password=${property[ssl.key.password]} exec openssl s_client -connect "$server" "${options[@]}" \
      5<<<"$trusted" 6<<<"$own" 7<<<"$own" 8<<<"$own"
  }
  exec 3>&"${tls[1]}" 4<&"${tls[0]}"
}

jaas_option() { # name
  local pattern="[[:space:]]$1[[:space:]]*=[[:space:]]*(\"([^\"]*)\"|'([^']*)'|([^[:space:];]+))"
  [[ ${property[sasl.jaas.config]} =~ $pattern ]] || reject "sasl.jaas.config has no $1"
  printf %s "${BASH_REMATCH[@]:2}"
}

log_in() {
  local user password code
  [[ ${property[sasl.mechanism]} == PLAIN ]] || reject "this wrapper needs sasl.mechanism=PLAIN." \
    "For SCRAM use 'lnc --user NAME topic ...', and for OAUTHBEARER 'lnc --token-file FILE topic ...'"
  user=$(jaas_option username) && password=$(jaas_option password) || exit
  put_string PLAIN
  request 17 1 # SaslHandshake
  get_int 2 code
  ((code == 0)) || fail "$server does not offer the mechanism PLAIN"
  put_int 4 $((${#user} + ${#password} + 2))
  put_int 1 0; put_raw "$user"; put_int 1 0; put_raw "$password"
  request 36 0 # SaslAuthenticate
  get_int 2 code
  ((code == 0)) || fail "$server rejected the user $user or its password"
}

# Connects to the first of `servers` that listens. Like Kafka's tools, it waits for a starting node.
connect() {
  local host protocol=${property[security.protocol]:-PLAINTEXT} list
  [[ ${protocol^^} =~ ^(SASL_)?(PLAINTEXT|SSL)$ ]] || reject "unknown security.protocol $protocol"
  IFS=', ' read -ra list <<<"${servers:-${property[bootstrap.servers]}}"
  ((${#list[@]})) || reject "--bootstrap-server HOST:PORT is required"
  while :; do
    for server in "${list[@]#*://}"; do
      [[ $server =~ ^\[?([^]/]*)\]?:[0-9]+$ ]] || reject "the server '$server' is not HOST:PORT"
      host=${BASH_REMATCH[1]:-localhost}
      { exec 3<>"/dev/tcp/$host/${server##*:}" 4<&3; } 2>/dev/null || continue
      [[ ${protocol^^} != *SSL ]] || { exec 3>&- 4<&-; open_tls "$host"; }
      request 18 0 # ApiVersions
      [[ ${protocol^^} != SASL_* ]] || log_in
      return
    done
    ((SECONDS < wait_s)) || fail "cannot connect to ${list[*]} within $wait_s s"
    sleep 0.3
  done
}

# `metadata COUNT` asks for no topics (0) or all (-1). It sets `brokers` and `cluster_id`, and stops
# before the topics.
metadata() {
  local count id host port rack
  put_int 4 "$1"; put_int 1 0
  request 3 4
  get_int 4 _; get_int 4 count
  brokers=()
  while ((count-- > 0)); do
    get_int 4 id; get_string host; get_int 4 port; get_string rack
    brokers+=("$host:$port (id: $id rack: ${rack:-null})")
  done
  get_string cluster_id; get_int 4 _
}

# Sets `words` to the arguments, with --name=value as two words, and -name as --name.
split_options() {
  local word
  words=()
  for word; do
    [[ $word != -[a-z][a-z]* ]] || word=-$word
    if [[ $word == --*=* ]]; then words+=("${word%%=*}" "${word#*=}"); else words+=("$word"); fi
  done
}
