package console

// entry is an entry of the navigation.
type entry struct {
	Name string // a page names it to say where it belongs
	Says string
	Path string
	Key  string // leads there after G
}

// navigation lists the entries, from the top.
var navigation = []entry{
	{"overview", "Overview", "/", "o"},
	{"triage", "Triage", "/triage", "t"},
	{"incidents", "Incidents", "/incidents", "i"},
	{"corrections", "Corrections", "/corrections", "c"},

	{"requests", "Requests", "/requests", "r"},
	{"models", "Models", "/models", "m"},
	{"gateways", "Gateways", "/gateways", "g"},

	{"triggers", "Triggers", "/triggers", "w"},
	{"plan", "Plan", "/plan", "p"},
	{"ledger", "Ledger", "/ledger", "l"},
}

// routes returns the handlers by pattern. Each GET needs a line in consoletest.Pages.
func routes() map[string]func(*visit) error {
	return map[string]func(*visit) error{
		"GET /{$}":                         (*visit).overview,
		"GET /stop":                        (*visit).stop,
		"POST /stop":                       (*visit).postStop,
		"GET /corrections":                 (*visit).corrections,
		"GET /corrections/{id}":            (*visit).correction,
		"GET /corrections/{id}/lift":       (*visit).lift,
		"POST /corrections/{id}/lift":      (*visit).postLift,
		"GET /corrections/{id}/ratify":     (*visit).ratify,
		"POST /corrections/{id}/ratify":    (*visit).postRatify,
		"GET /reports":                     (*visit).reports,
		"GET /holds":                       (*visit).holds,
		"POST /holds/{id}":                 (*visit).postHold,
		"GET /reviews":                     (*visit).reviews,
		"POST /reviews/{id}":               (*visit).postReview,
		"GET /approvals/{id}":              (*visit).approval,
		"POST /approvals/{id}":             (*visit).postApproval,
		"GET /triage":                      (*visit).triage,
		"GET /triage/{id}":                 (*visit).triageCase,
		"POST /triage/{id}/{act}":          (*visit).postCaseAct,
		"POST /triage/reviews":             (*visit).postDetectorReview,
		"POST /mutes/{id}/end":             (*visit).postUnmute,
		"GET /incidents":                   (*visit).incidents,
		"POST /incidents":                  (*visit).postIncident,
		"GET /incidents/{id}":              (*visit).incident,
		"GET /incidents/{id}/review":       (*visit).review,
		"POST /incidents/{id}/{act}":       (*visit).postIncidentAct,
		"POST /incidents/{id}/attachments": (*visit).postFile,
		"GET /decisions/{id}":              (*visit).decision,
		"POST /decisions/{id}":             (*visit).postDecision,
		"GET /runs/{id}":                   (*visit).run,
		"POST /runs/{id}":                  (*visit).postRun,
		"GET /playbooks/{name}":            (*visit).playbook,
		"POST /playbooks/{name}":           (*visit).postPlaybook,
		"GET /restore":                     (*visit).restore,
		"POST /restore":                    (*visit).postRestore,
		"GET /triggers":                    (*visit).triggers,
		"GET /plan":                        (*visit).plan,
		"GET /gateways":                    (*visit).gateways,
		"GET /gateways/{name}":             (*visit).gateway,
		"GET /requests":                    (*visit).requests,
		"GET /related":                     (*visit).related,
		"POST /related":                    (*visit).postRelated,
		"GET /related/block":               (*visit).listBlock,
		"POST /related/block":              (*visit).postListBlock,
		"GET /traffic":                     (*visit).trafficPart,
		"GET /models":                      (*visit).models,
		"GET /models/{name}":               (*visit).model,
		"GET /ledger":                      (*visit).ledger,
		"GET /find":                        (*visit).find,
		"GET /login":                       (*visit).login,
		"POST /login":                      (*visit).postLogin,
		"POST /logout":                     (*visit).postLogout,
		"POST /theme":                      (*visit).postTheme,
		"GET /":                            (*visit).missing,
	}
}
