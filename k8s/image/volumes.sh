# Functions that choose a node's data directory, so that its records outlast the container.

# Like those of Kafka's images, the image's own volume outlasts a container that Compose recreates.
anonymous=/var/lib/lance-anonymous

# Prints the innermost mount point of a path, or fails if that is the container's root.
volume_of() {
  local mount found=
  while read -r _ _ _ _ mount _; do
    [[ $1/ != "$mount"/* || ${#mount} -lt ${#found} ]] || found=$mount
  done </proc/self/mountinfo
  [[ -n $found ]] && echo "$found"
}

is_in_volume() { volume_of "$1" >/dev/null; }

has_files() { [[ -n $(ls -A -I lost+found "$1" 2>/dev/null) ]]; }

# Prints the data directories in the volume of a path, which an earlier mount may have left there.
nodes_in_volume_of() {
  local volume file
  volume=$(volume_of "$1") && [[ $volume != /tmp ]] || return 0
  for file in "$volume"/{,*/,*/*/}node.json; do
    [[ ! -f $file || ! -d ${file%/*}/segments ]] || echo "${file%/*}"
  done
}

# Prints the data directory of this image, or of a Kafka image, that is in a volume. One that has
# files wins, so that a further volume hides no records, and so that lance sees Kafka's data.
mounted_directory() {
  local each first= nodes
  for each in /var/lib/lance/data /var/lib/kafka/data /bitnami/kafka/data /kafka/kafka-logs{-*,} \
    /tmp/kraft-combined-logs /tmp/kafka-logs; do
    [[ $each != *'*' ]] && is_in_volume "$each" || continue
    mapfile -t nodes < <(nodes_in_volume_of "$each")
    ((${#nodes[@]} != 1)) || each=${nodes[0]}
    ! has_files "$each" || { first=$each; break; }
    first=${first:-$each}
  done
  echo "${first:-/var/lib/lance/data}"
}

# `data_directory CONFIGURED` prints the directory to use, or fails if that would hide records.
data_directory() {
  local directory=$1 other
  [[ $directory != ./data ]] || directory=$(mounted_directory)
  if is_in_volume "$(readlink -m "$directory")"; then
    has_files "$directory" || ! has_files $anonymous/data ||
      reject "$directory is empty, but the anonymous volume $anonymous has this node's records." \
        "To keep them, run: docker run --rm --volumes-from CONTAINER IMAGE cp -RT $anonymous/data" \
        "$directory. To start without them, run: docker compose up --renew-anon-volumes"
    other=$(nodes_in_volume_of "$directory")
    [[ -f $directory/node.json || -z $other ]] ||
      say "$directory has no records, but its volume has a node's data in ${other//$'\n'/, }." \
        "If that is this node's, set log.dirs to it"
  elif is_in_volume $anonymous && ! has_files "$directory"; then
    say "$directory is in no volume, so the records are in the anonymous volume $anonymous." \
      "They do not survive 'docker compose down' or 'docker rm'"
    directory=$anonymous/data
  else
    say "$directory is in no volume, so the records are deleted with the container"
  fi
  echo "$directory"
}
