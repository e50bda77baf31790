# Functions that choose a node's data directory, so that its records outlast the container.

# Like those of Kafka's images, the image's own volume outlasts a container that Compose recreates.
anonymous=/var/lib/lance-anonymous

is_in_volume() {
  local mount
  while read -r _ _ _ _ mount _; do
    [[ $1/ != "$mount"/* ]] || return 0
  done </proc/self/mountinfo
  return 1
}

has_files() { [[ -n $(ls -A -I lost+found "$1" 2>/dev/null) ]]; }

# Prints the data directory of this image, or of a Kafka image, that is in a volume. One that has
# files wins, so that a further volume hides no records, and so that lance sees Kafka's data.
mounted_directory() {
  local each first=
  for each in /var/lib/lance/data /var/lib/kafka/data /bitnami/kafka/data /kafka/kafka-logs{-*,} \
    /tmp/kraft-combined-logs /tmp/kafka-logs; do
    [[ $each != *'*' ]] && is_in_volume "$each" || continue
    ! has_files "$each" || { first=$each; break; }
    first=${first:-$each}
  done
  echo "${first:-/var/lib/lance/data}"
}

# `data_directory CONFIGURED` prints the directory to use, or fails if that would hide records.
data_directory() {
  local directory=$1
  [[ $directory != ./data ]] || directory=$(mounted_directory)
  if is_in_volume "$(readlink -m "$directory")"; then
    has_files "$directory" || ! has_files $anonymous/data ||
      reject "$directory is empty, but the anonymous volume $anonymous has this node's records." \
        "To keep them, run: docker run --rm --volumes-from CONTAINER IMAGE cp -RT $anonymous/data" \
        "$directory. To start without them, run: docker compose up --renew-anon-volumes"
  elif is_in_volume $anonymous && ! has_files "$directory"; then
    say "$directory is in no volume, so the records are in the anonymous volume $anonymous." \
      "They do not survive 'docker compose down' or 'docker rm'"
    directory=$anonymous/data
  else
    say "$directory is in no volume, so the records are deleted with the container"
  fi
  echo "$directory"
}
