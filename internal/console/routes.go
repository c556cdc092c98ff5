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
	{"drills", "Drills", "/drills", "d"},
	{"plan", "Plan", "/plan", "p"},
	{"ledger", "Ledger", "/ledger", "l"},
}

// routes returns the handlers by pattern. Each GET needs a line in consoletest.Pages.
func routes() map[string]func(*visit) error {
	return map[string]func(*visit) error{
		"GET /{$}":                                      (*visit).overview,
		"GET /stop":                                     (*visit).stop,
		"POST /stop":                                    postStop,
		"GET /corrections":                              (*visit).corrections,
		"GET /corrections/{id}":                         (*visit).correction,
		"GET /corrections/{id}/lift":                    (*visit).lift,
		"POST /corrections/{id}/lift":                   postLift,
		"POST /corrections/{id}/probe":                  postProbe,
		"GET /corrections/{id}/ratify":                  (*visit).ratify,
		"POST /corrections/{id}/ratify":                 postRatify,
		"GET /reports":                                  (*visit).reports,
		"GET /appeals":                                  appeals,
		"POST /appeals/{id}/remedy":                     postRemedy,
		"POST /appeals/{id}":                            postAppeal,
		"GET /holds":                                    (*visit).holds,
		"POST /holds/{id}":                              postHold,
		"GET /reviews":                                  (*visit).reviews,
		"POST /reviews/{id}":                            postReview,
		"GET /approvals/{id}":                           (*visit).approval,
		"POST /approvals/{id}":                          postApproval,
		"GET /triage":                                   (*visit).triage,
		"GET /triage/{id}":                              (*visit).triageCase,
		"POST /triage/{id}/{act}":                       postCaseAct,
		"POST /triage/reviews":                          postDetectorReview,
		"POST /mutes/{id}/end":                          postUnmute,
		"GET /incidents":                                (*visit).incidents,
		"POST /incidents":                               postIncident,
		"GET /incidents/{id}":                           (*visit).incident,
		"GET /incidents/{id}/review":                    reviewPage,
		"GET /after-actions":                            afterActionsPage,
		"GET /after-actions/{id}":                       reviewPage,
		"POST /after-actions/{id}/{act}":                postReviewAct,
		"POST /incidents/{id}/{act}":                    postIncidentAct,
		"POST /incidents/{id}/attachments":              postFile,
		"POST /incidents/{id}/evaluations":              postEvaluation,
		"POST /incidents/{id}/evaluations/{case}/{act}": postEvaluationAct,
		"GET /notices":                                  noticesPage,
		"POST /notices":                                 postNotice,
		"GET /notices/{id}":                             noticePage,
		"POST /notices/{id}":                            postNoticeAct,
		"GET /decisions/{id}":                           (*visit).decision,
		"POST /decisions/{id}":                          postDecision,
		"GET /runs/{id}":                                (*visit).run,
		"POST /runs/{id}":                               postRun,
		"GET /playbooks/{name}":                         (*visit).playbook,
		"POST /playbooks/{name}":                        postPlaybook,
		"GET /restore":                                  (*visit).restore,
		"POST /restore":                                 postRestore,
		"GET /corrections/{id}/restore":                 stagesPage,
		"POST /corrections/{id}/restore":                postStages,
		"GET /restorations":                             restorationsPage,
		"GET /restorations/{id}":                        restorationPage,
		"POST /restorations/{id}":                       postRestoration,
		"GET /triggers":                                 (*visit).triggers,
		"GET /drills":                                   (*visit).drills,
		"GET /drills/{id}":                              (*visit).drill,
		"GET /plan":                                     (*visit).plan,
		"GET /gateways":                                 (*visit).gateways,
		"GET /gateways/{name}":                          (*visit).gateway,
		"GET /requests":                                 (*visit).requests,
		"GET /related":                                  (*visit).related,
		"POST /related":                                 postRelated,
		"GET /related/block":                            listBlock,
		"POST /related/block":                           postListBlock,
		"GET /traffic":                                  trafficPart,
		"GET /models":                                   (*visit).models,
		"GET /models/{name}":                            (*visit).model,
		"GET /ledger":                                   (*visit).ledger,
		"POST /ledger/verify":                           postVerify,
		"GET /find":                                     (*visit).find,
		"GET /login":                                    (*visit).login,
		"POST /login":                                   postLogin,
		"POST /logout":                                  postLogout,
		"POST /theme":                                   postTheme,
		"GET /":                                         (*visit).missing,
	}
}
