#include "actors/node/dev_node.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "cluster/remote/owner_object.hpp"
#include "config/bucket.hpp"

namespace lance::actors {

result<throwaway_directory> throwaway_directory::make() {
  const char* const chosen = std::getenv("TMPDIR");
  std::string pattern =
      std::string{chosen != nullptr && *chosen != '\0' ? chosen : "/tmp"} + "/lance-dev-XXXXXX";
  if (::mkdtemp(pattern.data()) == nullptr)
    return fail(errc::io_failed, errno);
  return throwaway_directory{std::move(pattern)};
}

void throwaway_directory::remove() noexcept {
  if (path_.empty())
    return;
  std::error_code left_behind; // below /tmp, where others clean up
  std::filesystem::remove_all(std::exchange(path_, {}), left_behind);
}

flag_values flags_of_dev_node(const flag_values& given, const std::string& directory,
                              std::string& refusal) {
  constexpr std::string_view loopback = "127.0.0.1:0";
  flag_values all{{"network.bind", std::string{loopback}},
                  {"http.bind", std::string{loopback}},
                  {"metrics.bind", std::string{loopback}},
                  {"log.level", "warning"}};
  for (const auto& [key, text] : given) {
    if (key == "node.data_dir")
      refusal = "lance dev uses a temporary directory; for another one, run lance without dev";
    std::erase_if(all, [&](const auto& each) { return each.first == key; });
    all.emplace_back(key, text);
  }
  all.emplace_back("node.data_dir", directory + "/data");
  return all;
}

std::string add_remote_folder(const std::string& folder, flag_values& given) {
  if (std::ranges::any_of(given, [](const auto& each) { return each.first == "remote.url"; }))
    return "--remote-dir and --remote-url both name the bucket: give one of them";
  std::error_code flaw;
  std::filesystem::create_directories(folder, flaw);
  const auto path = flaw ? std::filesystem::path{} : std::filesystem::canonical(folder, flaw);
  if (flaw)
    return "cannot create " + folder + ": " + flaw.message();
  if (std::filesystem::exists(path / cluster::remote::owner_key, flaw))
    return folder + " belongs to an earlier cluster, so a new one could not upload to it: name "
                    "another directory, or delete this one";
  given.emplace_back("remote.url", std::string{config::folder_scheme} + path.string());
  return {};
}

std::string greeting_of_dev_node(const bound_addresses& at, const std::string& directory) {
  std::string text = "# a temporary node; Ctrl-C stops it and deletes " + directory + '\n';
  text += "# clients  " + at.lwp + '\n';
  if (!at.kafka.empty())
    text += "# Kafka    " + at.kafka + '\n';
  if (!at.console.empty())
    text += "# console  " + at.console + '\n';
  if (!at.http.empty())
    text += "# health   http://" + at.http + "/health\n";
  if (!at.metrics.empty())
    text += "# metrics  http://" + at.metrics + "/metrics\n";
  return text + "export LANCE_SERVER=" + at.lwp + '\n';
}

} // namespace lance::actors
