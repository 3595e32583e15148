#pragma once
// Registers with CAF the messages that a connection sends to its session. link.hpp defines them without CAF.

#include "actors/bridge/link.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/type_id.hpp>

CAF_BEGIN_TYPE_ID_BLOCK(signet_bridge, first_custom_type_id + 400)
CAF_ADD_TYPE_ID(signet_bridge, (signet::packets_arrived))
CAF_ADD_TYPE_ID(signet_bridge, (signet::packets_malformed))
CAF_ADD_TYPE_ID(signet_bridge, (signet::link_lost))
CAF_END_TYPE_ID_BLOCK(signet_bridge)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::packets_arrived)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::packets_malformed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::link_lost)
