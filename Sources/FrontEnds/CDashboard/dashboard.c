// SPDX-License-Identifier: Apache-2.0
#include "CDashboard.h"

// The compiler lists embedded files as dependencies, so an edit of one rebuilds this file and no Swift.
#pragma clang diagnostic ignored "-Wc23-extensions"

const unsigned char *syncline_dashboard_html(void) {
    static const unsigned char bytes[] = {
#embed "Page/index.html" suffix(,)
        0};
    return bytes;
}

const unsigned char *syncline_dashboard_style(void) {
    static const unsigned char bytes[] = {
#embed "Page/theme.css" suffix(,)
#embed "Page/layout.css" suffix(,)
#embed "Page/components.css" suffix(,)
        0};
    return bytes;
}

// The scripts form one module in this order, so they share their top-level names.
const unsigned char *syncline_dashboard_script(void) {
    static const unsigned char bytes[] = {
#embed "Page/dom.js" suffix(,)
#embed "Page/format.js" suffix(,)
#embed "Page/widgets.js" suffix(,)
#embed "Page/api.js" suffix(,)
#embed "Page/login.js" suffix(,)
#embed "Page/history.js" suffix(,)
#embed "Page/chart.js" suffix(,)
#embed "Page/table.js" suffix(,)
#embed "Page/actions.js" suffix(,)
#embed "Page/overview.js" suffix(,)
#embed "Page/ring.js" suffix(,)
#embed "Page/cluster.js" suffix(,)
#embed "Page/wait-graph.js" suffix(,)
#embed "Page/locks.js" suffix(,)
#embed "Page/queues.js" suffix(,)
#embed "Page/message.js" suffix(,)
#embed "Page/messages.js" suffix(,)
#embed "Page/queue.js" suffix(,)
#embed "Page/key.js" suffix(,)
#embed "Page/keys.js" suffix(,)
#embed "Page/cache.js" suffix(,)
#embed "Page/line.js" suffix(,)
#embed "Page/channels.js" suffix(,)
#embed "Page/clients.js" suffix(,)
#embed "Page/slow-log.js" suffix(,)
#embed "Page/events.js" suffix(,)
#embed "Page/main.js" suffix(,)
        0};
    return bytes;
}
