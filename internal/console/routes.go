package console

// routes returns the handlers by pattern. Each GET needs a line in consoletest.Pages.
func routes() map[string]func(*visit) error {
	return map[string]func(*visit) error{
		// Triage, investigation and notices
		"GET /incidents/{id}/investigation": (*visit).investigation,
		"POST /incidents/{id}/causes":       postCause,
		"GET /incidents/{id}/notices":       (*visit).incidentNotices,
		"GET /notices/new":                  (*visit).newNotice,
		"GET /mutes":                        (*visit).mutes,

		"GET /reports":              (*visit).reports,
		"GET /appeals":              appeals,
		"POST /appeals/{id}/remedy": postRemedy,
		"POST /appeals/{id}":        postAppeal,
		"GET /triage":               (*visit).triage,
		"GET /triage/{id}":          (*visit).triageCase,
		"POST /triage/{id}/{act}":   postCaseAct,
		"POST /triage/reviews":      postDetectorReview,
		"POST /mutes/{id}/end":      postUnmute,
		"GET /notices":              noticesPage,
		"POST /notices":             postNotice,
		"GET /notices/{id}":         noticePage,
		"POST /notices/{id}":        postNoticeAct,
		"GET /related":              (*visit).related,
		"POST /related":             postRelated,
		"GET /related/block":        showNewCorrection,
		"POST /related/block":       showNewCorrection,

		// Restorations, evals and postmortems
		"GET /incidents/{id}/review":                    (*visit).servePostmortem,
		"GET /incidents/{id}/postmortem":                (*visit).servePostmortemTab,
		"GET /after-actions":                            (*visit).listPostmortems,
		"GET /after-actions/{id}":                       (*visit).servePostmortem,
		"GET /after-actions/{id}/edit":                  (*visit).servePostmortemTab,
		"POST /after-actions/{id}/edit":                 (*visit).submitPostmortem,
		"POST /after-actions/{id}/{act}":                (*visit).updatePostmortem,
		"GET /incidents/{id}/evals":                     (*visit).serveEvals,
		"POST /incidents/{id}/evals":                    (*visit).saveAndRunEval,
		"POST /incidents/{id}/evaluations":              (*visit).uploadEval,
		"POST /incidents/{id}/evaluations/{case}/{act}": (*visit).runOrStopEval,
		"GET /incidents/{id}/restoration":               (*visit).serveRestorationTab,
		"GET /corrections/{id}/restore":                 (*visit).serveNewRestoration,
		"POST /corrections/{id}/restore":                (*visit).serveNewRestoration,
		"GET /restorations/new":                         (*visit).serveNewRestoration,
		"POST /restorations/new":                        (*visit).serveNewRestoration,
		"GET /restorations":                             (*visit).listRestorations,
		"GET /restorations/{id}":                        (*visit).serveRestoration,
		"POST /restorations/{id}":                       postRestoration,

		// New correction
		"GET /corrections/new":  showNewCorrection,
		"POST /corrections/new": postNewCorrection,
		"GET /stop":             showNewCorrection,
		"POST /stop":            postNewCorrection,

		// Corrections and approvals
		"GET /corrections":              (*visit).corrections,
		"GET /corrections/{id}":         (*visit).correction,
		"GET /corrections/{id}/lift":    (*visit).lift,
		"POST /corrections/{id}/lift":   postLift,
		"POST /corrections/{id}/probe":  postProbe,
		"GET /corrections/{id}/ratify":  (*visit).ratify,
		"POST /corrections/{id}/ratify": postRatify,
		"GET /corrections/{id}/extend":  (*visit).extendCorrection,
		"POST /corrections/{id}/extend": (*visit).extendCorrection,
		"GET /corrections/{id}/except":  (*visit).exemptCallers,
		"POST /corrections/{id}/except": (*visit).exemptCallers,
		"GET /approvals":                (*visit).listApprovals,
		"GET /holds":                    (*visit).holds,
		"POST /holds/{id}":              postHold,
		"GET /reviews":                  (*visit).reviews,
		"POST /reviews/{id}":            postReview,
		"GET /approvals/{id}":           (*visit).approval,
		"POST /approvals/{id}":          postApproval,
		"GET /restore":                  (*visit).restore,
		"POST /restore":                 postRestore,

		// Incidents, playbooks and decisions
		"GET /incidents":                   (*visit).incidents,
		"POST /incidents":                  postIncident,
		"GET /incidents/{id}":              (*visit).incident,
		"GET /incidents/{id}/details":      (*visit).incidentDetails,
		"POST /incidents/{id}/{act}":       postIncidentAct,
		"POST /incidents/{id}/attachments": postFile,
		"GET /decisions/{id}":              (*visit).decision,
		"POST /decisions/{id}":             postDecision,
		"GET /runs/{id}":                   (*visit).run,
		"POST /runs/{id}":                  postRun,
		"GET /playbooks/{name}":            (*visit).playbook,
		"POST /playbooks/{name}":           postPlaybook,

		// Requests
		"GET /requests":      (*visit).requests,
		"GET /requests/{id}": (*visit).requests,

		// Overview, models and gateways
		"GET /{$}":             (*visit).overview,
		"GET /gateways":        (*visit).gateways,
		"GET /gateways/{name}": (*visit).gateway,
		"GET /traffic":         (*visit).overview,
		"GET /models":          (*visit).models,
		"GET /models/{name}":   (*visit).model,

		// Settings, plan and audit log
		"GET /triggers":       (*visit).triggers,
		"GET /drills":         (*visit).drills,
		"GET /drills/{id}":    (*visit).drill,
		"GET /plan":           (*visit).plan,
		"GET /ledger":         (*visit).ledger,
		"POST /ledger/verify": postVerify,

		// The frame
		"GET /find":    (*visit).find,
		"GET /login":   (*visit).login,
		"POST /login":  postLogin,
		"POST /logout": postLogout,
		"POST /theme":  postTheme,
		"GET /":        (*visit).missing,
	}
}
