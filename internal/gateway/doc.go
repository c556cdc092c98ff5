// Package gateway is the data plane: it stands between callers and model providers, decides
// every request under the current order, and ends running requests that a new order forbids.
//
// Guarantees:
//   - Nothing on the path of a request waits for the control plane, a database or the bus.
//     The active policy is one atomic pointer.
//   - Requests and answers that no correction affects keep every byte, in both directions.
//   - A call is registered before it is decided, and a new policy is swapped in before the
//     running calls are checked (the sweep). So a new order misses no call.
//   - A stream that a correction ends gets the provider API's own error event, at an event
//     boundary. The connection to the provider is closed right after it.
//   - After a restart, the gateway enforces the last order that it stored, even if everything
//     else is down. Without a valid order it serves nothing.
//   - A probe is decided like any call, reaches no provider and leaves no trace (endpoint_probe.go).
//   - When its lease runs out, each model follows its on_stale setting.
//   - In observe mode, none of these restrictions applies. They are only recorded.
//
// The first word of a file's name says what it belongs to:
//   - request: the stages of a request, numbered in their order. The comment on exchange (exchange.go) lists them.
//   - exchange: what all stages share, such as the running call, its rounds and its refusal.
//   - realtime: WebSocket sessions, which replace the stages from send on.
//   - endpoint: the ways into a gateway besides the proxy, such as Envoy's ext_proc filter.
//   - gateway: its life cycle. Package follow receives the control plane's orders, and gateway_enforce.go activates them.
//
// Everything that a request does not run through is in the packages below this one. gateway_services.go connects them.
// The sweep is the exception, because it shares the state and the locks of each running call with that call's goroutine.
package gateway
