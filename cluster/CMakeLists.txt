lance_library(cluster BY_ROOM 33 PUBLIC lance::storage)
