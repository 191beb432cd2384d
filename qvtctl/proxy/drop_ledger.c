/* Requests go on while qvtctl reads the counters and the log. So it knows only the least and the most lines that a
 * server may lack. A silo is blamed only for the least. */
#include "qvtctl/proxy/drop_ledger.h"

#include "base/minmax.h"
#include "qvtctl/proxy/roster.h"

static int64_t most_missing(const struct drop_account *account)
{
    return account->ended - account->logged_before;
}

static int64_t new_drops_of(const struct drop_account *account)
{
    const int64_t least_missing = account->ended - account->logged;
    return longer_of(least_missing - account->settled, 0);
}

void drop_account_set_ended(struct drop_account *account, int64_t ended)
{
    account->ended = ended;
    account->logged_before = account->logged;

    /* Lines that seemed to be missing may have come since. */
    account->settled = shorter_of(account->settled, most_missing(account));
}

static void settle_without_blame(struct drop_ledger *ledger, struct roster *roster, int64_t drops)
{
    for (size_t i = 0; i < roster->count; i++) {
        struct drop_account *account = &roster->entries[i]->drops;
        account->settled = most_missing(account);
    }

    ledger->settled = longer_of(ledger->settled, drops);
    ledger->has_begun = true;
}

void drop_ledger_settle(struct drop_ledger *ledger, struct roster *roster, int64_t drops)
{
    int64_t found = 0;
    for (size_t i = 0; i < roster->count; i++) {
        found += new_drops_of(&roster->entries[i]->drops);
    }

    /* If more lines are missing than requests were dropped, the log is late or has lost lines. */
    if (!ledger->has_begun || ledger->settled + found > drops) {
        settle_without_blame(ledger, roster, drops);
        return;
    }

    for (size_t i = 0; i < roster->count; i++) {
        struct roster_entry *entry = roster->entries[i];
        const int64_t count = new_drops_of(&entry->drops);
        entry->totals.failed += (uint64_t)count;
        entry->drops.settled += count;
    }
    ledger->settled += found;
}
