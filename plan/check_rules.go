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
	ruleNoEmergencyKey = "ANDON-PLAN-008"
	ruleNoBackup       = "ANDON-PLAN-009"
	ruleOldBackup      = "ANDON-PLAN-010"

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
	ruleLimitedGateway  = "ANDON-PLAN-115"
	ruleNoUsageSource   = "ANDON-PLAN-116"
	ruleSourceBypass    = "ANDON-PLAN-117"
	ruleUnservedSurface = "ANDON-PLAN-120"

	ruleUnlinkedDerivative = "ANDON-PLAN-130"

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
	ruleBlindWatcher    = "ANDON-PLAN-313"
	ruleTriggerSender   = "ANDON-PLAN-399"

	ruleNotEnforceable = "ANDON-PLAN-401"
	ruleNeverDrilled   = "ANDON-PLAN-402"
	ruleDrillOld       = "ANDON-PLAN-403"
	ruleNoEvidence     = "ANDON-PLAN-405"
	rulePlaybookGap    = "ANDON-PLAN-406"
	rulePartnerCannot  = "ANDON-PLAN-408"
	ruleDrillMissed    = "ANDON-PLAN-451"
	ruleDrillFailed    = "ANDON-PLAN-452"
	ruleRegimeOld      = "ANDON-PLAN-455"
	ruleFewSamples     = "ANDON-PLAN-461"
	ruleWeakStopGap    = "ANDON-PLAN-499"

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

	ruleRoleGap        = "ANDON-PLAN-601"
	ruleNoRoster       = "ANDON-PLAN-602"
	ruleTeamGap        = "ANDON-PLAN-603"
	ruleRosterGap      = "ANDON-PLAN-604"
	ruleNoAccount      = "ANDON-PLAN-606"
	ruleLacksRole      = "ANDON-PLAN-607"
	ruleOnePerson      = "ANDON-PLAN-609"
	ruleNoDeputy       = "ANDON-PLAN-610"
	ruleRosterBroken   = "ANDON-PLAN-612"
	ruleNoPaging       = "ANDON-PLAN-613"
	ruleUntestedPaging = "ANDON-PLAN-614"
	ruleCannotStop     = "ANDON-PLAN-699"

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
	ruleUnknownOrg     = "ANDON-PLAN-812"
	ruleAuthorityDesk  = "ANDON-PLAN-899"

	ruleTermsForbid = "ANDON-PLAN-901"
	ruleNoTerms     = "ANDON-PLAN-902"
	ruleNotAccepted = "ANDON-PLAN-903"
	ruleNoBasis     = "ANDON-PLAN-951"
	ruleNoRetention = "ANDON-PLAN-952"
)

var rules = []Rule{
	{ruleReviewPast, Blocking, "The plan's review is not overdue", "Review the plan, then set a new review_by date.", nil},
	{ruleReviewNear, Note, "The plan's review is not due within 30 days", "Schedule a review of the plan.", nil},
	{ruleOwnerChecks, Blocking, "Different teams own and audit the plan", "Set assurance to a team other than the plan's owner.", nil},
	{ruleNoAssurance, Warning, "An independent team audits the plan", "Set assurance to the team that audits the plan.", nil},
	{ruleSharedPeople, Warning, "Nobody both owns and audits the plan", "Remove these people from either the owner team or the assurance team.", nil},
	{ruleTooLarge, Blocking, "The plan is small enough to be checked", "Shorten the plan, or split it into several plans.", nil},
	{ruleReviewReopened, Blocking, "No model has changed since the plan was applied", "Review the plan and apply it again, even if it needs no changes.", needsServer},
	{ruleNoEmergencyKey, Warning, "An emergency key is trusted", "Create a key, add it to gateway.emergency_trust, and restart Andon. For instructions, run: andon emergency keygen --help", needsSetup},
	{ruleNoBackup, Warning, "The installation has been backed up", "Create a backup on the control plane's machine. For instructions, run: andon backups create --help", needsSetup},
	{ruleOldBackup, Warning, "The latest backup is at most 7 days old", "Create a backup every day on the control plane's machine. For instructions, run: andon backups create --help", needsSetup},

	{ruleDirect, Blocking, "Every route to a model goes through a gateway or a partner", "Send this traffic through a gateway (route: gateway), or through a partner that applies your corrections (route: partner).", nil},
	{ruleUnknownGateway, Blocking, "Every gateway in the plan has connected to the control plane", "Start the gateway, or correct its name in the plan's surfaces section. If names change, as those of pods do, remove the surface's gateways field.", needsServer},
	{ruleStaleGateway, Blocking, "Every gateway in the plan is connected and accepts policy updates", "Find out what is wrong with the gateway: andon gateways", needsServer},
	{rulePartnerControls, Blocking, "Each hosting partner has agreed to apply corrections", "Agree which kinds of correction the partner applies, and list them in its controls field.", nil},
	{rulePartnerWithin, Warning, "Each hosting partner has agreed to a response time", "Agree on a response time with the partner, and enter it in the partner's within field.", nil},
	{ruleNoInternal, Warning, "The plan covers internal use of each model", "Add a surface with \"internal: true\" for the route by which your own staff and systems use the model.", nil},
	{ruleUnplannedModel, Blocking, "Each model that gateways serve is in the plan", "Add the model to the plan, list it as a derivative of another model, or stop serving it.", needsServer},
	{ruleUnservedModel, Warning, "Each model that the plan routes through a gateway is served", "Correct the model's name in the plan, or add the model to the gateway configuration.", needsServer},
	{ruleDerivative, Warning, "Gateways know each fine-tune or alias in the plan", "Add the derivative to the gateway configuration, so that corrections for its base model also apply to it.", needsServer},
	{ruleVersion, Warning, "Each model version that gateways serve is in the plan", "Add the version to the model's versions in the plan.", needsServer},
	{ruleUnplannedPoint, Warning, "Each gateway is in the plan", "List the gateway in the plan's surfaces section, or delete the gateway if you no longer use it.", needsServer},
	{ruleUnknownCallers, Warning, "Gateways know the organization of at least 90% of requests", "Give callers API keys, or another identity that includes their organization.", needsTraffic},
	{ruleBypassed, Blocking, "Test requests found no route that bypasses the gateways", "Route the surface's public address (url) through a gateway.", needsServer},
	{ruleUnprobed, Warning, "Test requests confirmed that a gateway responds at each public address", "Set the surface's url to an address that leads to a gateway, then apply the plan.", needsServer},
	{ruleLimitedGateway, Blocking, "Every gateway in the plan can fully enforce corrections", "Switch the gateway to enforce mode, route its requests through its proxy or Envoy, and repeat any conformance check that it failed.", needsServer},
	{ruleNoUsageSource, Warning, "A usage source counts the tokens of each served model", "Add the model's server or provider to control.usage_sources, and restart Andon. See docs/guides/detect-bypasses.md.", needsServer},
	{ruleSourceBypass, Blocking, "No usage source has an open case about requests that bypass the gateways", "Close the route, and then close the case or its incident.", needsServer},
	{ruleUnservedSurface, Warning, "A gateway or an API key has each surface in the plan", "Set gateway.surface to the surface's name, create its API keys with --surface, or rename the surface in the plan. Until then, a correction for this surface matches no requests.", needsServer},

	{ruleUnlinkedDerivative, Warning, "A stop of a model also reaches its derivatives", "Set the derivative's base to the plan's model in the configuration of every gateway, or list an alias under that model's aliases.", needsServer},

	{ruleNoPlaybook, Blocking, "Each threat has a playbook", "Write a playbook for the threat, and list it in the threat's playbooks field.", nil},
	{ruleEmptyRow, Blocking, "Each threat has a correction that can be enforced", "Add a correction that your gateways can enforce to one of the threat's playbooks.", nil},
	{ruleOnlyStop, Warning, "Each threat has a narrower mitigation than stopping the model", "Add a narrower correction, such as a filter or a rate limit, to a playbook. For ideas, run: andon corrections suggest", nil},
	{ruleNoIndicator, Blocking, "The plan says how to detect each threat", "In the threat's indicators field, list the signal types that would reveal it.", nil},
	{ruleNoTrigger, Warning, "Each threat has a trigger that opens an incident", "Add a trigger that opens an incident when one of the threat's indicators crosses a threshold.", nil},
	{ruleThreatReview, Blocking, "No threat's review is overdue", "Review the threat, then set a new review_by date.", nil},
	{ruleNoDetectTime, Note, "Each threat has a target time for detection", "Set the threat's detect_within field, for example to 1h.", nil},
	{ruleNotMeasured, Note, "Andon has measured how fast each threat can be mitigated", "Rehearse one of the threat's playbooks, so that Andon can measure how fast its corrections take effect.", needsServer},

	{ruleTriggerOwner, Blocking, "Each trigger has an owner", "Set the trigger's owner to a team that has members.", nil},
	{ruleTriggerRoster, Blocking, "The team that owns each trigger has an on-call roster", "Add an on-call roster for the team to the plan.", nil},
	{ruleTriggerUnused, Warning, "Each trigger belongs to a threat", "Add the trigger to the triggers field of the threat that it detects.", nil},
	{ruleTriggerSignal, Warning, "Each trigger counts a signal type that its threat lists as an indicator", "Add the signal type to the threat's indicators, or correct the trigger's signal field.", nil},
	{ruleTriggerProposes, Warning, "Each trigger suggests a playbook", "Set the trigger's playbook field to the playbook that responders should run.", nil},
	{ruleTriggerType, Warning, "Each trigger counts a known signal type", "Correct the signal type, or declare it in the plan's signals section. To list the known types, run: andon signals types", nil},
	{ruleTriggerField, Warning, "Each trigger's conditions use fields and values that exist", "Correct the field or value in the trigger. To list the fields of each signal type, run: andon signals types", nil},
	{ruleTriggerWindow, Warning, "Each trigger's window is at most a third of the signal retention period", "Shorten the trigger's window, or increase the plan's retention period for requests.", nil},
	{ruleTriggerApplies, Warning, "Each trigger with \"containment: true\" can apply its corrections automatically", "Set the trigger's per field to match the playbook's variables, give the variables defaults, or remove \"containment: true\".", nil},
	{ruleTriggerFills, Warning, "Each trigger can supply the variables that its playbook's containment needs", "Set the trigger's per field to match the variable, give the variable a default, or choose another playbook.", nil},
	{ruleBlindWatcher, Warning, "No monitor or usage source is failing", "Find out why it fails: andon status", needsServer},
	{ruleTriggerSender, Warning, "Each trigger can fire from the command or form that sends its signals", "Use only fields that these signals have, such as the eval's name in \"where: {evaluation: NAME}\". If your own program sends the field, declare it in the plan's signals section.", nil},

	{ruleNotEnforceable, Blocking, "Gateways can enforce every correction in the playbooks", "Upgrade or reconfigure the gateway, or use another correction in the playbook.", needsServer},
	{ruleNeverDrilled, Warning, "Each playbook has been rehearsed", "Create a practice incident with --exercise, and run the playbook to its end there.", needsServer},
	{ruleDrillOld, Warning, "Each playbook was rehearsed in the last year", "Create a practice incident with --exercise, and run the playbook again there.", needsServer},
	{ruleNoEvidence, Warning, "Each playbook saves evidence before it applies a correction", "Add an evidence step before the playbook's first correction.", nil},
	{rulePlaybookGap, Note, "Each playbook has a temporary containment", "Add a containment section to the playbook, so that responders can limit the damage with one command.", nil},
	{rulePartnerCannot, Warning, "Hosting partners can apply every correction in the playbooks", "Ask the partner to support this kind of correction, then add the kind to the partner's controls field.", nil},
	{ruleDrillMissed, Warning, "No scheduled drill is overdue", "Run the overdue drill. For instructions, run: andon plan drills --help", needsServer},
	{ruleDrillFailed, Warning, "The last drill of each kind passed", "Fix the problem that the drill found, then repeat the drill. To see its result, run: andon plan drills list", needsServer},
	{ruleRegimeOld, Warning, "Each reporting regime was checked in the last 90 days", "Compare the regime with its source, then update its checked date. For a built-in regime, upgrade Andon or define your own version in the plan.", nil},
	{ruleFewSamples, Warning, "Each stage of a restoration will get enough requests to pass", "Increase the stage's soak, share or cap, or lower the number of requests that it needs (samples).", nil},
	{ruleWeakStopGap, Warning, "Each temporary containment restricts callers who do not cooperate", "Add an enforced correction that does not depend on what callers declare, such as an allowlist, a filter, a rate limit or a stop.", nil},

	{ruleNoFallback, Blocking, "Each model has a fallback, or the plan explains why not", "Set the model's fallback, or set \"fallback: none\" and give the reason in no_fallback.", nil},
	{ruleSharesFlaw, Blocking, "No fallback has the same flaw as its model", "Choose a fallback model that does not share the flaw.", nil},
	{ruleOverload, Blocking, "Each fallback can handle the traffic of the models that it replaces", "Increase the fallback's capacity, or spread the traffic over several fallbacks.", needsTraffic},
	{ruleNeverTested, Blocking, "Each fallback has passed a load test", "Load test the fallback model. For instructions, run: andon plan drills fallback --help", needsServer},
	{ruleTestOld, Warning, "Each fallback was tested in the last 180 days", "Load test the fallback model again. For instructions, run: andon plan drills fallback --help", needsServer},
	{ruleSameUpstream, Warning, "No fallback comes from the same provider as its model", "Choose a fallback from another provider, or accept that both models can fail together.", needsServer},
	{ruleNoDifferences, Warning, "The plan says how each fallback behaves differently", "Describe what callers will notice in the fallback's differences field.", nil},
	{ruleFallbackUnserved, Blocking, "Each fallback's model is served", "Add the fallback model to the gateway configuration.", needsServer},
	{ruleOtherFallback, Warning, "Gateways use the fallbacks that the plan lists", "Set the same fallback in the gateway configuration and in the plan. A fallback in the plan needs a load test.", needsServer},
	{ruleMayShare, Warning, "No threat affects both a model and its fallback", "Check whether the fallback has the same flaw. If it does, add the threat to shares_with and choose another fallback.", nil},

	{ruleRoleGap, Blocking, "Someone who can make urgent changes is always on call", "Add a shift that covers the gap in the on-call roster.", nil},
	{ruleNoRoster, Blocking, "Each role that urgent changes need has an on-call roster", "Add an on-call roster for one of these roles to the plan.", nil},
	{ruleTeamGap, Blocking, "Teams that own triggers always have someone on call", "Add a shift that covers the gap in the on-call roster.", nil},
	{ruleRosterGap, Warning, "No on-call roster has a gap", "Add a shift that covers the gap, or remove the roster from the plan.", nil},
	{ruleNoAccount, Blocking, "Everyone on an on-call roster has an account", "Correct the name in the roster, or create the account. For instructions, run: andon operators create --help", needsServer},
	{ruleLacksRole, Blocking, "Everyone on an on-call roster has the role that it requires", "Give the operator the role, or remove the operator from the roster.", needsServer},
	{ruleOnePerson, Warning, "No roster depends on one person", "Add more people to the roster's shifts.", nil},
	{ruleNoDeputy, Note, "Each one-person shift has a deputy", "Add a deputy to the shift as a backup.", nil},
	{ruleRosterBroken, Blocking, "Each on-call roster is valid", "Correct the roster's time zone, days or times.", nil},
	{ruleNoPaging, Blocking, "Andon can page whoever is on call", "Add a working endpoint for \"page\" events to control.alerts and restart Andon, or give each person a contact with their name in the plan.", needsSetup},
	{ruleUntestedPaging, Warning, "Each alert endpoint that takes pages has accepted an alert", "Send the endpoint a test alert. For instructions, run: andon alerts test --help", needsSetup},
	{ruleCannotStop, Warning, "Whoever is on call can stop a model", "Add the role to the approval rule. With approvals, another operator still has to confirm the stop afterward.", nil},

	{ruleHole, Blocking, "Approval rules cover applying corrections, lifting them and irreversible actions", "Add a rule for these cases to the plan's authority section. A rule without conditions covers every case.", nil},
	{ruleBuiltIn, Warning, "Approval rules cover decisions, plans, personal data, roles and signing keys", "Add a rule for this action to the plan's authority section.", nil},
	{ruleNobodyHolds, Blocking, "Each role in an approval rule belongs to at least one operator", "Give the role to an operator, or remove it from the approval rule.", nil},
	{ruleNoQuorum, Blocking, "Each approval rule has enough approvers besides the requester", "Give the approving role to more operators, or lower the rule's number of approvals.", nil},
	{ruleTightQuorum, Warning, "Each approval rule has enough approvers, whoever makes the request", "Give the approving role to more operators.", nil},
	{ruleOwnLoosening, Warning, "Lifting a correction needs a second operator's approval", "Set approvals to at least 1 in the rule for lifting corrections.", nil},

	{ruleUnverified, Blocking, "Each contact has acknowledged a test message", "Send a test message, and ask the contact to acknowledge it. For instructions, run: andon plan contacts test --help", needsServer},
	{ruleExpired, Warning, "Each contact was verified recently", "Send the contact another test message. For instructions, run: andon plan contacts test --help", needsServer},
	{ruleNoContact, Blocking, "Each dependent system has a contact", "Add a contact to the dependent system's contacts field.", nil},
	{ruleNoSafety, Blocking, "Each critical dependent system has a fallback model", "Set the dependent system's fallback field to one of the plan's fallbacks.", nil},
	{ruleUntested, Blocking, "Each critical dependent system has received a test message", "Send the system's contacts a test message, and ask them to follow its link. For instructions, run: andon plan contacts test --help", needsServer},
	{ruleReceiverOld, Warning, "Each critical dependent system received a test message in the last 180 days", "Send the system's contacts another test message. For instructions, run: andon plan contacts test --help", needsServer},
	{ruleOrgNoKeys, Note, "The organizations of each dependent system have API keys", "Correct the organization's name in the plan, or create an API key for it.", needsKeys},
	{ruleUnplannedOrg, Warning, "Each organization with critical API keys is listed as a dependent system", "Add the organization to an entry in the plan's dependants section.", needsKeys},
	{ruleOnlyPhone, Warning, "Andon can send messages to each contact", "Add an email, webhook, chat or PagerDuty channel to the contact. Until then, deliver these notices by phone: andon notices unanswered", nil},
	{ruleExampleAddress, Blocking, "No contact has an example address", "Replace the example addresses in the plan's contacts section with real ones.", nil},
	{ruleUnknownOrg, Warning, "The organizations in contacts, contract terms, playbooks and stages have API keys", "Correct the organization's name in the plan, or create an API key for it.", needsKeys},
	{ruleAuthorityDesk, Warning, "Notices to authorities need two approvals", "Set \"audience: authorities\" for the contact. If it is not an authority, set the audience that it belongs to, or waive this finding.", nil},

	{ruleTermsForbid, Blocking, "No customer contract forbids every mitigation of a threat", "Add a correction that the contract permits to a playbook, or renegotiate the contract.", nil},
	{ruleNoTerms, Warning, "The plan has contract terms for each organization with API keys", "Add the organization to an entry in the plan's terms section.", needsKeys},
	{ruleNotAccepted, Warning, "Each organization with API keys has accepted its current terms", "Send the customer its terms, and ask it to accept them. For instructions, run: andon callers terms --help", needsKeys},
	{ruleNoBasis, Blocking, "Each retention period has a reason", "Set basis to the law, contract or decision that requires this retention period.", nil},
	{ruleNoRetention, Warning, "Each class of records has a retention period", "Add the class to the plan's retention section, with a period (keep) and a reason (basis).", nil},
}
