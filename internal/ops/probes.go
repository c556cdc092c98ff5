package ops

import "andon/api"

// Probes, which verify corrections.

var mayProbeCorrections = allow("correction.probe", Readers)

var probedCorrectionID = inPath("id", "The ID of an active correction")

var GetProbes = declare[None, api.Probes](Spec{
	Route:      "GET /probes",
	ID:         "getProbes",
	Summary:    "List the corrections that test requests (probes) found ineffective or too wide, and whether each public address leads to a gateway",
	Permission: mayReadCorrections,
})

var ProbeCorrection = declare[None, api.Verified](Spec{
	Route:   "POST /corrections/{id}/probe",
	ID:      "probeCorrection",
	Summary: "Verify a correction now by sending test requests through every gateway",
	Details: "Returns when every gateway has responded or timed out after 2 seconds. Test requests never reach a " +
		"provider and do not count toward limits or traffic.",
	Permission:  mayProbeCorrections,
	ReadOnly:    true,
	Params:      []Param{probedCorrectionID},
	AcceptsWait: true,
	Returns:     "The result of the test requests",
})

var SignProbes = declare[api.ProbeCallsAsk, api.ProbeCalls](Spec{
	Route:       "POST /corrections/{id}/probe/calls",
	ID:          "signProbes",
	Summary:     "Get a correction's signed test requests for one gateway, so that you can send them from another machine",
	Permission:  mayProbeCorrections,
	ReadOnly:    true,
	Params:      []Param{probedCorrectionID},
	AcceptsWait: true,
})
