package plan

// Rule is one condition for a plan to be ready.
type Rule struct {
	ID    string `json:"id"` // stable: waivers and CI refer to it
	Level Level  `json:"level"`
	Title string `json:"title"`
	Do    string `json:"do"` // what to do if it is not met

	needs func(*Observed) string // returns why the rule cannot be checked, or ""; nil: it needs only the plan
}

// Rules returns all rules in the order of their ids.
func Rules() []Rule {
	out := make([]Rule, len(rules))
	copy(out, rules)
	return out
}

// RuleByID returns the rule with this id; ok is false if there is none.
func RuleByID(id string) (r Rule, ok bool) {
	i, ok := ruleIndex[id]
	if ok {
		r = rules[i]
	}
	return r, ok
}

var ruleIndex = func() map[string]int {
	out := make(map[string]int, len(rules))
	for i, r := range rules {
		out[r.ID] = i
	}
	return out
}()

// The rules' ids. Their meaning never changes, and the id of a removed rule is not used again.
const (
	ruleReviewPast     = "ANDON-PLAN-001"
	ruleReviewNear     = "ANDON-PLAN-002"
	ruleOwnerChecks    = "ANDON-PLAN-003"
	ruleNoAssurance    = "ANDON-PLAN-004"
	ruleSharedPeople   = "ANDON-PLAN-005"
	ruleTooLarge       = "ANDON-PLAN-006"
	ruleReviewReopened = "ANDON-PLAN-007"

	ruleDirect          = "ANDON-PLAN-101"
	ruleUnknownGateway  = "ANDON-PLAN-102"
	ruleStaleGateway    = "ANDON-PLAN-103"
	rulePartnerControls = "ANDON-PLAN-104"
	rulePartnerWithin   = "ANDON-PLAN-105"
	ruleNoInternal      = "ANDON-PLAN-106"
	ruleUnplannedModel  = "ANDON-PLAN-107"
	ruleUnservedModel   = "ANDON-PLAN-108"
	ruleDerivative      = "ANDON-PLAN-109"
	ruleVersion         = "ANDON-PLAN-110"
	ruleUnplannedPoint  = "ANDON-PLAN-111"
	ruleUnknownCallers  = "ANDON-PLAN-112"
	ruleBypassed        = "ANDON-PLAN-113"
	ruleUnprobed        = "ANDON-PLAN-114"

	ruleNoPlaybook   = "ANDON-PLAN-201"
	ruleEmptyRow     = "ANDON-PLAN-202"
	ruleOnlyStop     = "ANDON-PLAN-203"
	ruleNoIndicator  = "ANDON-PLAN-204"
	ruleNoTrigger    = "ANDON-PLAN-205"
	ruleThreatReview = "ANDON-PLAN-206"
	ruleNoDetectTime = "ANDON-PLAN-207"
	ruleNotMeasured  = "ANDON-PLAN-208"

	ruleTriggerOwner    = "ANDON-PLAN-301"
	ruleTriggerRoster   = "ANDON-PLAN-302"
	ruleTriggerUnused   = "ANDON-PLAN-305"
	ruleTriggerSignal   = "ANDON-PLAN-306"
	ruleTriggerProposes = "ANDON-PLAN-307"
	ruleTriggerType     = "ANDON-PLAN-308"
	ruleTriggerField    = "ANDON-PLAN-309"
	ruleTriggerWindow   = "ANDON-PLAN-310"
	ruleTriggerApplies  = "ANDON-PLAN-311"
	ruleTriggerFills    = "ANDON-PLAN-312"

	ruleNotEnforceable = "ANDON-PLAN-401"
	ruleNeverDrilled   = "ANDON-PLAN-402"
	ruleDrillOld       = "ANDON-PLAN-403"
	ruleNoEvidence     = "ANDON-PLAN-405"
	rulePlaybookGap    = "ANDON-PLAN-406"
	rulePartnerCannot  = "ANDON-PLAN-408"
	ruleDrillMissed    = "ANDON-PLAN-451"
	ruleDrillFailed    = "ANDON-PLAN-452"
	ruleFewSamples     = "ANDON-PLAN-461"

	ruleNoFallback       = "ANDON-PLAN-501"
	ruleSharesFlaw       = "ANDON-PLAN-502"
	ruleOverload         = "ANDON-PLAN-503"
	ruleNeverTested      = "ANDON-PLAN-505"
	ruleTestOld          = "ANDON-PLAN-506"
	ruleSameUpstream     = "ANDON-PLAN-507"
	ruleNoDifferences    = "ANDON-PLAN-508"
	ruleFallbackUnserved = "ANDON-PLAN-509"
	ruleOtherFallback    = "ANDON-PLAN-510"
	ruleMayShare         = "ANDON-PLAN-511"

	ruleRoleGap      = "ANDON-PLAN-601"
	ruleNoRoster     = "ANDON-PLAN-602"
	ruleTeamGap      = "ANDON-PLAN-603"
	ruleRosterGap    = "ANDON-PLAN-604"
	ruleNoAccount    = "ANDON-PLAN-606"
	ruleLacksRole    = "ANDON-PLAN-607"
	ruleOnePerson    = "ANDON-PLAN-609"
	ruleNoDeputy     = "ANDON-PLAN-610"
	ruleRosterBroken = "ANDON-PLAN-612"

	ruleHole         = "ANDON-PLAN-701"
	ruleBuiltIn      = "ANDON-PLAN-702"
	ruleNobodyHolds  = "ANDON-PLAN-703"
	ruleNoQuorum     = "ANDON-PLAN-704"
	ruleTightQuorum  = "ANDON-PLAN-705"
	ruleOwnLoosening = "ANDON-PLAN-706"

	ruleUnverified     = "ANDON-PLAN-801"
	ruleExpired        = "ANDON-PLAN-802"
	ruleNoContact      = "ANDON-PLAN-803"
	ruleNoSafety       = "ANDON-PLAN-804"
	ruleUntested       = "ANDON-PLAN-805"
	ruleReceiverOld    = "ANDON-PLAN-806"
	ruleOrgNoKeys      = "ANDON-PLAN-808"
	ruleUnplannedOrg   = "ANDON-PLAN-809"
	ruleOnlyPhone      = "ANDON-PLAN-810"
	ruleExampleAddress = "ANDON-PLAN-811"

	ruleTermsForbid = "ANDON-PLAN-901"
	ruleNoTerms     = "ANDON-PLAN-902"
	ruleNoBasis     = "ANDON-PLAN-951"
	ruleNoRetention = "ANDON-PLAN-952"
)

var rules = []Rule{
	{ruleReviewPast, Blocking, "The plan was reviewed in time", "review the plan, and set a new review_by", nil},
	{ruleReviewNear, Note, "The plan's review is not due within 30 days", "plan the review", nil},
	{ruleOwnerChecks, Blocking, "The plan's owner and its assurance differ", "name another team as assurance", nil},
	{ruleNoAssurance, Warning, "A team other than the owner checks the plan", "name a team as assurance", nil},
	{ruleSharedPeople, Warning, "No one is in both the owner's and the assurance team", "take the person out of one of the two teams", nil},
	{ruleTooLarge, Blocking, "The plan is small enough to be checked", "make it smaller, or several plans", nil},
	{ruleReviewReopened, Blocking, "No model has changed since the plan was applied", "review the plan and apply it again, even if it needs no edit", needsServer},

	{ruleDirect, Blocking, "No surface bypasses all gateways", "put a gateway in between (route: gateway), or agree controls with a partner (route: partner)", nil},
	{ruleUnknownGateway, Blocking, "Each surface's gateways are known to the control plane", "start the gateway, or correct its name in the surface", needsServer},
	{ruleStaleGateway, Blocking, "Each surface's gateways hold a lease and follow orders", "see andon gateways, and repair the gateway", needsServer},
	{rulePartnerControls, Blocking, "Each partner can carry out corrections", "agree with the partner which kinds it carries out, and list them in controls", nil},
	{rulePartnerWithin, Warning, "Each partner has agreed how soon it acts", "agree a time with the partner, and write it to within", nil},
	{ruleNoInternal, Warning, "Each model's internal use goes through a surface", "add the surface by which your own people and systems use the model (internal: true)", nil},
	{ruleUnplannedModel, Blocking, "Each model that gateways serve is in the plan", "add the model, or its name as a derivative, to the plan; or stop serving it", needsServer},
	{ruleUnservedModel, Warning, "Each model with a gateway surface is served by a gateway", "correct the name, or configure the model at the gateways of its surfaces", needsServer},
	{ruleDerivative, Warning, "Each derivative is known to the gateways", "configure the derivative at the gateways, so that a correction on its model reaches it", needsServer},
	{ruleVersion, Warning, "Each version that gateways serve is in the plan", "add the version to the model", needsServer},
	{ruleUnplannedPoint, Warning, "Each gateway belongs to a surface", "add the gateway to the surface that it serves, or remove it (andon gateways)", needsServer},
	{ruleUnknownCallers, Warning, "Callers are known: a correction for one org can reach it", "let callers use keys, or identities with an org", needsTraffic},
	{ruleBypassed, Blocking, "Probes found no surface that bypasses the gateways", "route the surface's url through a gateway", needsServer},
	{ruleUnprobed, Warning, "Probes confirmed that a gateway answers on each surface", "set its url to an address that leads to a gateway, and apply the plan", needsServer},

	{ruleNoPlaybook, Blocking, "Each threat has a playbook", "write a playbook for it, and name it in playbooks", nil},
	{ruleEmptyRow, Blocking, "Each threat has a correction that can be enforced", "add a correction to one of its playbooks that its gateways can enforce", nil},
	{ruleOnlyStop, Warning, "Each threat has a narrower answer than a stop", "add a narrower correction; those that suffice are in: andon corrections suggest", nil},
	{ruleNoIndicator, Blocking, "Each threat has an indicator", "describe by which signals it can be detected", nil},
	{ruleNoTrigger, Warning, "Each threat has a trigger", "declare a threshold over one of its indicators", nil},
	{ruleThreatReview, Blocking, "Each threat was reviewed in time", "review the threat, and set a new review_by", nil},
	{ruleNoDetectTime, Note, "Each threat has a time within which it should be detected", "set detect_within", nil},
	{ruleNotMeasured, Note, "Each threat has a correction whose time to effect was measured", "drill one of its playbooks, so that its speed is known", needsServer},

	{ruleTriggerOwner, Blocking, "Each trigger has an owner", "name a team that has members", nil},
	{ruleTriggerRoster, Blocking, "Each trigger's owner is on call", "give the team a roster", nil},
	{ruleTriggerUnused, Warning, "Each trigger belongs to a threat", "name the trigger in a threat", nil},
	{ruleTriggerSignal, Warning, "Each trigger counts a signal that is an indicator of its threat", "add the indicator, or correct the trigger's signal", nil},
	{ruleTriggerProposes, Warning, "Each trigger proposes a playbook", "name the playbook to propose", nil},
	{ruleTriggerType, Warning, "Each trigger counts a type of signal that something sends", "correct the type (andon signals types), or declare it under signals", nil},
	{ruleTriggerField, Warning, "Each trigger reads what its signals have", "correct the name or value; the fields and amounts of each type are in: andon signals types", nil},
	{ruleTriggerWindow, Warning, "Each trigger's window is at most a third of the retention of signals", "shorten the window, or keep requests for longer", nil},
	{ruleTriggerApplies, Warning, "Each trigger with stop_gap can apply it", "count by what the playbook needs (per), give its variables defaults, or remove stop_gap", nil},
	{ruleTriggerFills, Warning, "Each trigger can fill the containment that it proposes", "count by what the playbook needs (per), give the variable a default, or name another playbook", nil},

	{ruleNotEnforceable, Blocking, "Each correction of a playbook can be enforced", "upgrade or configure the gateway, or name another correction", needsServer},
	{ruleNeverDrilled, Warning, "Each playbook was drilled", "run it to its end in an exercise incident", needsServer},
	{ruleDrillOld, Warning, "Each playbook was drilled within a year", "run it in an exercise incident again", needsServer},
	{ruleNoEvidence, Warning, "Each playbook takes evidence before it changes the system", "add an evidence step before its first correction", nil},
	{rulePlaybookGap, Note, "Each playbook has a stop-gap", "add a stop_gap, so that one step contains the threat at first", nil},
	{rulePartnerCannot, Warning, "Each correction can be carried out by the partners that serve the model", "agree the kind with the partner, and list it in controls", nil},
	{ruleDrillMissed, Warning, "Each drill that the plan schedules was held in time", "hold it: andon plan drills run --help", needsServer},
	{ruleDrillFailed, Warning, "The last drill of each kind has passed", "repair what it found (andon plan drills list), and hold it again", needsServer},
	{ruleFewSamples, Warning, "Each stage of a restoration will see the calls that it needs", "give it a longer soak, a larger share or a higher cap, or ask for fewer samples", nil},

	{ruleNoFallback, Blocking, "Each model has a fallback, or a reason for none", "name a fallback; or write fallback: none, and why into no_fallback", nil},
	{ruleSharesFlaw, Blocking, "No fallback has the same flaw as its model", "choose a fallback that does not share it", nil},
	{ruleOverload, Blocking, "Each fallback can carry the load of its models", "give it more capacity, or share the load among several fallbacks", needsTraffic},
	{ruleNeverTested, Blocking, "Each fallback was tested", "test its model: andon plan drills fallback --help", needsServer},
	{ruleTestOld, Warning, "Each fallback was tested within 180 days", "test its model again: andon plan drills fallback --help", needsServer},
	{ruleSameUpstream, Warning, "No fallback comes from the same provider as its model", "choose a fallback at another provider, or accept that both fail together", needsServer},
	{ruleNoDifferences, Warning, "The plan says how each fallback behaves differently", "describe in differences what callers will notice", nil},
	{ruleFallbackUnserved, Blocking, "Each fallback's model is served", "configure the model at the gateways", needsServer},
	{ruleOtherFallback, Warning, "Gateways fall back to what the plan says", "make the gateways' configuration and the plan agree", needsServer},
	{ruleMayShare, Warning, "No threat names both a fallback and its model", "find out whether the fallback has the same flaw: if so, add it to shares_with and choose another fallback", nil},

	{ruleRoleGap, Blocking, "The people whom an act needs are on call at every minute", "close the gap in the roster", nil},
	{ruleNoRoster, Blocking, "The people whom an act needs have a roster", "make a roster for one of these roles", nil},
	{ruleTeamGap, Blocking, "Teams that own triggers are on call at every minute", "close the gap in the roster", nil},
	{ruleRosterGap, Warning, "Each roster covers every minute", "close the gap, or remove the roster", nil},
	{ruleNoAccount, Blocking, "Everyone on a roster has an account", "create the account (andon operators), or correct the name", needsServer},
	{ruleLacksRole, Blocking, "Everyone on a roster has its role", "give the account the role, or take the person off the roster", needsServer},
	{ruleOnePerson, Warning, "No roster depends on one person", "share the shifts", nil},
	{ruleNoDeputy, Note, "Each shift of one person has a deputy", "name a deputy", nil},
	{ruleRosterBroken, Blocking, "Each roster can be read", "correct the roster", nil},

	{ruleHole, Blocking, "Rules say who may restrict, loosen and do what cannot be undone", "add a rule for these cases; a rule without conditions is for all", nil},
	{ruleBuiltIn, Warning, "A rule says who may do everything else", "add a rule for this act", nil},
	{ruleNobodyHolds, Blocking, "Someone has each role that a rule names", "give the role to a person, or remove it from the rule", nil},
	{ruleNoQuorum, Blocking, "Each quorum can be met without the person who proposes", "give the approving role to more people, or lower approvals", nil},
	{ruleTightQuorum, Warning, "Each quorum can be met, no matter who proposes", "give the approving role to more people", nil},
	{ruleOwnLoosening, Warning, "Loosening takes a second person", "set approvals to at least 1 in the rule", nil},

	{ruleUnverified, Blocking, "Each contact was verified", "send a test message, and ask the contact to answer: andon plan contacts test --help", needsServer},
	{ruleExpired, Warning, "Each contact was verified recently", "send a test message again: andon plan contacts test --help", needsServer},
	{ruleNoContact, Blocking, "Each dependant has a contact", "name a contact", nil},
	{ruleNoSafety, Blocking, "Each critical dependant has a fallback", "name a fallback for it", nil},
	{ruleUntested, Blocking, "Each critical dependant's receiver was tested", "send its contacts a test message, and ask them to follow the link: andon plan contacts test --help", needsServer},
	{ruleReceiverOld, Warning, "Each critical dependant's receiver was tested within 180 days", "send its contacts a test message again: andon plan contacts test --help", needsServer},
	{ruleOrgNoKeys, Note, "Each dependant's orgs have keys", "correct the org, or issue its keys", needsKeys},
	{ruleUnplannedOrg, Warning, "Each org that calls itself critical is a dependant", "add the org to a dependant", needsKeys},
	{ruleOnlyPhone, Warning, "Each contact has a channel that Andon can send on", "add an email address, a webhook, a chat or a pager; until then, call it for each notice: andon notices unanswered", nil},
	{ruleExampleAddress, Blocking, "No contact has an example address", "replace them with real addresses", nil},

	{ruleTermsForbid, Blocking, "No agreement forbids every answer to a threat", "add a correction that the agreement permits, or change the agreement", nil},
	{ruleNoTerms, Warning, "Terms are written down for each org that has keys", "add the org to terms", needsKeys},
	{ruleNoBasis, Blocking, "Each retention has a reason", "name the law, contract or decision that requires it", nil},
	{ruleNoRetention, Warning, "Each class of records has a retention", "say how long the class is kept, and why", nil},
}
