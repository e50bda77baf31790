lance_library(wire PUBLIC lance::base
  PRIVATE PkgConfig::ISAL PkgConfig::LZ4 PkgConfig::SNAPPY PkgConfig::ZSTD
  nlohmann_json::nlohmann_json)
