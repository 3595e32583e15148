signet_add_bot(bot_saga saga.cpp SCHEMAS saga.capnp)
