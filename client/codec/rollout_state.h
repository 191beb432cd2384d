#include "client/codec/watch_message.h"
