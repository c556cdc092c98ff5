package wire

import "andon/correction"

// StoredRoute returns a route for objects that the provider stores.
func StoredRoute(api string, features correction.Features) Route {
	return Route{API: api, Op: OpStored, Features: features}
}

// StoredOutputRoute is StoredRoute for a route whose response has output of a model.
func StoredOutputRoute(api string, features correction.Features) Route {
	return Route{API: api, Op: OpStored, Features: features, Answers: true}
}
