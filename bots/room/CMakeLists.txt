signet_add_bot(bot_room room.cpp group.cpp group_version.cpp SCHEMAS room.capnp)
