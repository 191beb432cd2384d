#include "rules/slot_hash.h"
