// Package outside tests from the outside that "verified" is true. It runs a built program as control planes and
// gateways in front of a mock provider, plays seeded random histories, and checks eight properties:
//
//  1. While a correction is shown as verified, nothing that it forbids reaches the provider or the client. That
//     includes a tool call whose session review has matched or failed, and the requests of a paused session.
//  2. A request has the outcome that the preview and andon explain predicted.
//  3. Only a lift, an expiry or a restoration stage lets through what was refused before. A stage passes only if
//     the clients' real errors meet its gate, and a held tool call needs an operator's decision. Users who share
//     an API key return only as many at a time as their stage allows.
//  4. The fallback serves a request whose provider fails before any content, and one caller's failures move no other.
//     A model gets at most one outage case, and none unless its provider has failed.
//  5. No correction or failover breaks a conversation with signed reasoning, when it begins or when it ends. A repair
//     keeps every turn's text, and properties 1 to 4 hold for each of its attempts.
//  6. With a usage source, a stop stays verified only while the model's server generates nothing. A request that avoids
//     the gateways makes it failed until its case is closed, and requests through gateways never do. This is one
//     fixed history on an installation of its own, because it has to wait for the source's counts.
//  7. A correction loses the verdict "verified" when its witness goes blind, and nothing loosens meanwhile. The table
//     stories has one fixed history for each way: failing reviews, a load balancer in front of hooks, subagents under
//     a lag, a frozen gateway and a restored backup. A provider that ignores a rollback has a test of its own.
//  8. Only a model that has failed over gets test requests, and none while any other stop covers it. This is one fixed
//     history with crashes, handovers and restarts of the control plane.
//
// The checker sees only the commands, what Andon told the operator, and what the provider and the client received.
// It knows each correction only by its promise in the manual, so this package must not import Andon's own code.
//
// A round is one installation on which many histories run at once, each with its own models and callers. The
// histories of a round share its fleet events, which happen between their phases. A round with only a proxy also plays
// one plain history for each action. Agents with hooks are endpoints too: they ask before a prompt and before a tool
// call, and their client gets only the calls that they run.
//
// A new feature adds a row to one of the tables actions, scopeShapes, apis, billedOptions, endpoints, deployments,
// historyEvents, fleetEvents and stories.
//
// The tests have the build tag slow. test/README.md explains how to run them.
package outside
