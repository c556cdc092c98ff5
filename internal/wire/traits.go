package wire

// Traits are the properties of an API outside of request and response bodies: headers,
// addresses, and the behaviour of its clients. They are read-only. Names of headers are in
// canonical form; "" means that there is none.
type Traits struct {
	KeyHeader      string // header for the provider's key: "Bearer KEY" in Authorization, and KEY in any other
	AzureKeyHeader string // the same for Azure's version of this API; "": KeyHeader

	VersionHeader, Version string // a header that every request must have, and its value
	BetaHeader             string // header that enables beta features; requests about an object have to send the same value as the one that created it

	GenAIProvider, GenAIGenerate string // OpenTelemetry's gen_ai.provider.name of this API, and its gen_ai.operation.name of OpGenerate

	OthersServe   bool // many providers offer this API, at addresses that end in /openai or /openapi
	VersionInBase bool // the base URL for clients includes the version (/v1)

	BatchInBody      bool // the requests of a batch may be in the body that creates it, not only in a file
	BatchNamesModels bool // every answer in the results of a batch names its model
	QueryIsForm      bool // the query of a request only selects the form of the answer

	UploadsByURL  bool // the parts of a file are uploaded to a URL from the first response, without a key
	RepeatsAlways bool // clients retry a refused request whatever X-Should-Retry is; some wait as long as Retry-After-Ms says
	SplitsTokens  bool // a stream may split the arguments of a tool call inside a token

	// RateHeaders are the headers with the remaining quota of the provider's own limits, by
	// the metric of a rate correction. RateResetAt means that their Reset is a time (RFC 3339)
	// and not a duration.
	RateHeaders map[string]RateHeaders
	RateResetAt bool
}

// RateHeaders are the headers for one limit.
type RateHeaders struct{ Limit, Remaining, Reset string }
