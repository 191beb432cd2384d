#include "client/lib/core/reconnect.h"

#include "client/lib/core/client.h"
#include "client/lib/core/watch.h"
#include "rpc/call/channel.h"

static int64_t now_ms(void)
{
    return monotonic_us() / 1000;
}

void reconnect_on_channel_state(qvt_client *client, qvt_rpc_channel_state state)
{
    struct reconnect *reconnect = &client->reconnect;
    if (reconnect->is_connected) {
        reconnect->connection++;
    }
    reconnect->is_connected = state == QVT_RPC_CHANNEL_READY;
    reconnect->changed_ms = now_ms();
}

size_t reconnect_burst_of(const qvt_client *client)
{
    return reconnect_burst(channel_address_count(client->link.channel));
}

uint32_t reconnect_wait_ms(const qvt_client *client)
{
    return (uint32_t)reconnect_pace_wait_ms(&client->reconnect.pace, reconnect_burst_of(client), now_ms());
}

static void leave_tracker(qvt_client *client)
{
    reconnect_pace_count(&client->reconnect.pace, reconnect_burst_of(client), now_ms());
    qvt_rpc_channel_try_next(client->link.channel);
    watch_restart_all(client);
    lease_move_stream(&client->registration.lease);
}

bool reconnect_after_fault(qvt_client *client, unsigned connection)
{
    if (connection != client->reconnect.connection) {
        return true;
    }
    if (!link_is_connected(&client->link) || reconnect_wait_ms(client) > 0) {
        return false;
    }

    leave_tracker(client);
    return true;
}

bool reconnect_after_silence(qvt_client *client, unsigned connection, uint32_t silent_ms)
{
    struct reconnect *reconnect = &client->reconnect;
    if (connection != reconnect->connection) {
        return true;
    }
    if (link_is_local(&client->link) || now_ms() - reconnect->changed_ms < silent_ms / 2) {
        return false;
    }

    if (link_is_connected(&client->link)) {
        leave_tracker(client);
        return true;
    }

    if (qvt_rpc_channel_get_state(client->link.channel) == QVT_RPC_CHANNEL_CONNECTING) {
        reconnect->changed_ms = now_ms();
        qvt_rpc_channel_try_next(client->link.channel);
    }
    return false;
}

void reconnect_end_pause(qvt_client *client)
{
    if (link_is_failing(&client->link)) {
        qvt_rpc_channel_connect(client->link.channel);
    }
}
