lance_library(storage BY_ROOM 25 PUBLIC lance::runtime lance::wire)
