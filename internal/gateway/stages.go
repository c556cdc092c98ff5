package gateway

// The steps of a request are grouped by stage, and a call names its stage: x.limits().admit(…).
// Each stage is a view of the same exchange, so it costs nothing.
type (
	sessionStage struct{ *exchange } // which sessions the call belongs to, and what they have used
	filterStage  struct{ *exchange } // filters on prompts and answers, and calls held for an operator
	limitStage   struct{ *exchange } // rate limits and clamps
	jobStage     struct{ *exchange } // batches and other jobs that go on at the provider after the call
	signalStage  struct{ *exchange } // what is reported about the call: record, signals, monitors, metrics
)

func (x *exchange) agents() sessionStage { return sessionStage{x} }
func (x *exchange) filters() filterStage { return filterStage{x} }
func (x *exchange) limits() limitStage   { return limitStage{x} }
func (x *exchange) jobs() jobStage       { return jobStage{x} }
func (x *exchange) signals() signalStage { return signalStage{x} }

// What a gateway does beside its requests is grouped in the same way.
type (
	accounts  struct{ *Gateway } // counts what limits allow, stores it, and shares it with other gateways
	jobRunner struct{ *Gateway } // cancels background jobs that a correction forbids
	observer  struct{ *Gateway } // records calls, and answers the control plane's questions about them
	snapshots struct{ *Gateway } // collects evidence
)

func (g *Gateway) accounts() accounts   { return accounts{g} }
func (g *Gateway) jobRunner() jobRunner { return jobRunner{g} }
func (g *Gateway) observer() observer   { return observer{g} }
func (g *Gateway) snapshots() snapshots { return snapshots{g} }
