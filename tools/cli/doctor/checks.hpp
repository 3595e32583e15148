#pragma once
// DOCTOR: is this machine fit for a node, and what is to be done first? Here facts are judged, without I/O; they come from facts.hpp.

#include "actors/links/probe.hpp"
#include "messages/admin/node_status.hpp"
#include "storage/setup/settings.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace signet {

enum class severity : std::uint8_t {
  good,
  warning,  ///< the node runs, and somebody may be sorry later
  problem,  ///< the node does not start, or does not do what the file says
};
std::string_view name(severity how);

/// A line of the doctor.
struct finding {
  severity how = severity::good;
  std::string check;  ///< a word
  std::string says;   ///< what was found and, unless it is good, what to do
};

/// An address on which the node will listen.
struct port_fact {
  std::string key;      ///< of cluster.conf
  std::string address;  ///< host:port
  int problem = 0;      ///< errno of taking it; 0: it is free
  std::string holder;   ///< "mosquitto (process 812)"; empty: not known
};

struct peer_fact {
  cluster_node node;
  link_probe probe;
};

/// What is known of a machine. Times are seconds since 1970.
struct machine_facts {
  /// What parts of the node say when they are asked as at a start: the words of `good`, or their error.
  struct answer {
    std::string check;
    signet::status said;
    std::string good;
  };
  std::vector<answer> answers;

  std::optional<admin::node_status> status;  ///< of the node that runs here (`signet status`); nothing: none does
  std::string user;       ///< who runs the node, as far as the data directory tells

  // The data directory; where it does not stand yet, the directory in which it will be made.
  std::string data, owner;
  bool stands = false, in_memory = false;
  bool hidden = false;                     ///< whoever asks may not look there
  std::optional<bool> founded;             ///< whether it holds a store; none: nobody can tell
  std::vector<std::string> foreign_files;  ///< that belong to others than `user`
  std::uint64_t disk_bytes = 0, disk_free_bytes = 0;
  std::vector<std::uint32_t> commits_us;   ///< measured there: pages and a page that names them, both synced; empty: nobody can write

  std::int64_t now_s = 0, written_s = 0;      ///< the clock; when the store was last written, or 0
  bool clock_synchronised = false;
  std::int64_t certificate_from_s = 0, certificate_until_s = 0;  ///< 0: there is none

  std::vector<port_fact> ports;   ///< none while a node runs here: they are its own
  std::vector<peer_fact> peers;   ///< none if this node has no link key yet

  std::uint64_t files_max = 0;          ///< that a process may have open
  std::uint64_t address_space_max = 0;  ///< bytes
  std::vector<std::string> plain_swap;  ///< devices and files where memory is written in the clear
  std::string core_handler;             ///< a program that gets the memory of processes that crash; empty: none
  int bot_sandbox = 0;                  ///< exit code of a program that was started as bots are
  std::string libraft;                  ///< version of its package; empty: it is none
};

/// A line for each check that applies, in the order in which an operator goes about it.
std::vector<finding> examine(const node_settings& settings, const machine_facts& facts);

} // namespace signet
