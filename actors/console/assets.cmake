# Writes the source of assets() to the file TO. FILES lists the files of the folder WEB and those of
# the plot library. The source includes almost nothing, so a changed page compiles in a second.
set(type.html "text/html; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.svg "image/svg+xml")
set(type.txt "text/plain; charset=utf-8")

set(rows "")
foreach(file ${FILES})
  file(RELATIVE_PATH name "${WEB}" "${file}")
  if(name MATCHES "^\\.\\./")
    get_filename_component(name "${file}" NAME)
  endif()
  set(path "/console/${name}")
  if(name STREQUAL "index.html")
    set(path "/")
  endif()
  get_filename_component(ending "${file}" LAST_EXT)
  file(SHA1 "${file}" hash)
  file(READ "${file}" bytes HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND rows "    {\"${path}\", \"${type${ending}}\", \"\\\"${hash}\\\"\", \"${bytes}\"sv},\n")
endforeach()

file(WRITE "${TO}" "#include \"actors/console/assets.hpp\"

std::span<const lance::actors::console::asset> lance::actors::console::assets() noexcept {
  using namespace std::string_view_literals;
  static constexpr asset all[] = {
${rows}  };
  return all;
}
")
