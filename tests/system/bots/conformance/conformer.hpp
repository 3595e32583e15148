#pragma once
#include <signet/bot.hpp>

/// `release`: "1" or "2".
const signet::bots::program& conformer_release(const std::string& release);
