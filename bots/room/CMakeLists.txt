signet_add_bot(bot_room room.cpp SCHEMAS room.capnp)
