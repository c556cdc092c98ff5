package effect

// Anthropic's API, Bedrock's InvokeModel and Vertex AI's rawPredict carry the same messages for Claude, and a gateway
// converts between them when a request moves to a fallback. It converts between no other APIs.

const (
	anthropicAPI    = "anthropic"
	anthropicFormat = "anthropic"
)

// takesMessages reports whether a gateway can send the model requests of the Messages API, in the form of any seller.
func (m *Model) takesMessages() bool {
	return !m.External && (m.API == anthropicAPI || m.API == AllAPIs || m.Format == anthropicFormat)
}

// OffersOnlyMessages reports whether the model's API is the Messages API itself, and not a cloud's form of it.
func (m *Model) OffersOnlyMessages() bool { return m.API == anthropicAPI }

// ConvertsFor reports whether requests for the model reach a fallback only by being converted for another seller.
func (m *Model) ConvertsFor(fallback *Model) bool {
	_, isShared := SharedAPI(m.API, fallback.API)
	return !isShared && m.takesMessages() && fallback.takesMessages()
}

// findAPIAt returns the API that the route's callers use once it has moved to a model. ok is false if that model
// cannot read their requests.
func (r *Route) findAPIAt(next *Model) (api string, ok bool) {
	api, ok = SharedAPI(r.API, next.API)
	if ok && (!r.KeepFormat || next.sharesFormat(&r.Model)) {
		return api, true
	}
	hasMessages := r.API == anthropicAPI || r.API == AllAPIs || isCloud(r.API) && r.KeepFormat
	if r.KeepSeller || !hasMessages || !r.Model.takesMessages() || !next.takesMessages() {
		return "", false
	}
	if r.API == AllAPIs {
		return anthropicAPI, true
	}
	return r.API, true
}
