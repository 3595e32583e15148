signet_add_bot(bot_clinic clinic.cpp SCHEMAS clinic.capnp)
