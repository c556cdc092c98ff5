// Package permit says which roles may do which action of the API.
package permit

import (
	"andon/authority"
	"andon/internal/domain/execution/custody"
)

// Roles that may act, decide, sign off, or read more than what is in force.
var (
	Actors    = authority.SetOf(authority.Responder, authority.Commander)
	deciders  = Actors | authority.SetOf(authority.Approver)
	overseers = deciders | authority.SetOf(authority.Auditor)
	Readers   = overseers | reporters
	reporters = authority.SetOf(authority.Reporter)
)

// Actions lists which roles may do an action. Actions that are not listed are for
// administrators only. Actions on accounts, tokens and sessions that everyone may do are
// limited to their own. Whether a correction may be lifted, a plan applied or a rule waived
// also depends on the authority rules. The manual's table of roles is generated from this map.
var Actions = map[string]authority.Set{
	"correction.create": Actors, "correction.extend": Actors, "correction.share": Actors, "correction.unlink": Actors, "correction.acknowledge": Actors,
	"correction.lift": Actors, "correction.ratify": deciders, "correction.preview": authority.All, "correction.probe": Readers, "correction.read": authority.All,
	"list.put": Actors, "list.add": Actors, "list.remove": Actors, "list.remove_entries": Actors, "list.read": authority.All,
	"hold.decide": Actors, "hold.read": Readers, "work.read": authority.All, "request.explain": Readers,
	"key.revoke": Actors, "key.read": authority.All, "point.read": authority.All, "app.read": authority.All, "model.read": authority.All,
	"event.read": Readers, "ledger.read": Readers, "custody.read": Readers,
	"custody.open": Actors, custody.TypeListed: Actors, custody.TypeDeclared: Actors, custody.TypeOffered: Actors, custody.TypeTaken: deciders, custody.TypeCredential: Actors,
	custody.TypeProposed: Actors, custody.TypeApproved: deciders, custody.TypeWithdrawn: deciders, custody.TypeSealed: Actors, custody.TypeUnsealed: Actors, custody.TypeLegalHold: deciders,
	custody.TypeLeakRecorded: Actors, custody.TypeLeakWithdrawn: deciders,
	custody.TypeDestroying: Actors, custody.TypeOut: Actors, custody.TypeWitnessed: overseers, custody.TypeDestroyed: Actors,

	"authority.read": authority.All, "approval.read": Readers, "approval.give": Readers, "approval.decline": Readers, "approval.withdraw": Readers,
	"review.read": authority.All, "review.conclude": overseers,

	"plan.apply": deciders, "plan.read": authority.All, "trigger.read": Readers,

	"readiness.read": authority.All, "readiness.waive": deciders, "readiness.unwaive": deciders,

	"operator.read": authority.All, "operator.password": authority.All, "operator.step_up": authority.All, "operator.enrol": authority.All,
	"token.create": authority.All, "token.read": authority.All, "token.revoke": authority.All,
	"session.close": authority.All, "session.link": authority.All, "session.read": authority.All, "session.revoke": authority.All,

	"join_token.read": Readers, "join_token.revoke": Actors, "credential.read": Readers,
	"credential.revoke": Actors, // it tightens: the gateway's models follow their on_stale setting
	// join_token.create is for administrators only.

	"ca.read": Readers,

	"signing-key.read": Readers,

	"signal.send": Actors | reporters, "signal.read": Readers,
	"triage.open": Actors, "triage.group": Actors, "triage.assess": Actors, "triage.close": Actors, "triage.reopen": Actors, "triage.join": Actors, "triage.read": Readers,
	"mute.create": Actors, "mute.end": Actors, "mute.preview": Readers, "mute.read": Readers, "detector.review": Actors,
	"incident.open": Actors, "incident.read": Readers, "incident.note": deciders | reporters, "incident.status": Actors, "incident.severity": Actors, "incident.role": Actors,
	"incident.time": Actors | reporters, "incident.hypothesis": Actors, "incident.task": Actors, "incident.describe": Actors, "incident.near_miss": Actors,
	"incident.mark": Actors, "incident.close": Actors, "incident.reopen": Actors, "incident.merge": Actors, "incident.split": Actors,
	"incident.redact": deciders | reporters, "incident.attach": Actors | reporters, "incident.detach": authority.SetOf(authority.Commander),
	// Entry bodies as the ledger has them, whatever the reader may otherwise see.
	"ledger.read_entries": authority.SetOf(authority.Auditor),

	"decision.open": Actors, "decision.compare": deciders, "decision.decide": deciders, "decision.criterion": deciders,
	"decision.read": Readers, "decision.dissent": Readers,

	"playbook.read": authority.All, "playbook.simulate": authority.All, "playbook.export": authority.All, "playbook.import": authority.All, "run.read": authority.All,
	"run.start": Actors, "run.stop_gap": Actors, "run.advance": Actors, "run.confirm": Actors, "run.retry": Actors, "run.resume": Actors,
	"run.done": deciders, "run.met": deciders, "run.decide": deciders, "run.pause": deciders, "run.skip": Actors, "run.abort": Actors, "run.end": Actors,
	// Letting a temporary containment end loosens.
	"run.let_go": authority.SetOf(authority.Commander, authority.Approver),

	"evidence.take": Actors, "evidence.read": Readers,

	"evaluation.add": Actors, "evaluation.run": Actors, "evaluation.read": Readers,

	"drill.start": Actors, "drill.read": authority.All,

	"appeal.read": Readers, "appeal.decide": deciders, "status_page.read": Readers,
	"actuator.read": authority.All, "actuator.preview": Actors, "actuator.disable": Actors, "actuator.enable": Actors,

	"legal_order.read": Readers, "legal_order.prove": Readers, "legal_order.record": deciders, "legal_order.comply": Actors, "legal_order.close": deciders,

	"filing.read": Readers, "filing.decide": deciders | reporters, "filing.write": deciders | reporters, "filing.finalize": deciders | reporters, "filing.sent": deciders | reporters, "filing.amend": deciders | reporters,

	"after_action.read": Readers, "after_action.answer": deciders, "after_action.action": Readers,
	"after_action.disclose": authority.SetOf(authority.Commander, authority.Approver), "after_action.complete": authority.SetOf(authority.Commander, authority.Approver),

	"peer.read": Readers, "peer.import": Actors, "peer.revoke": Actors | reporters, "peer.send": deciders | reporters, // the rules for the act disclose decide

	"dependant.read": authority.All,

	"personal.erase": authority.SetOf(authority.Auditor),
	"user.unmask":    overseers, "user.erase": overseers, // the rules for the act unmask decide
	"request.search_prompts": Actors | authority.SetOf(authority.Auditor),

	"witness.read": Readers,

	"change.send": Actors | reporters, "change.read": Readers,

	"state.restore": Actors,

	"restoration.start": Actors, "restoration.resume": Actors, "restoration.advance": Actors, "restoration.read": authority.All,
	"restoration.pause": deciders, "restoration.tighten": deciders, "restoration.abort": deciders,
	"restoration.override": authority.SetOf(authority.Commander, authority.Approver),

	"concern.read": authority.SetOf(authority.Auditor), "concern.move": authority.SetOf(authority.Auditor),

	"history.export": Readers,

	"alert.read": Readers, "alert.test": Actors, "model.retry": Actors, "on_call.read": authority.All, "on_call.take": overseers,

	"notice.read": Readers, "notice.preview": Readers, "notice.send": Actors, "notice.release": deciders, "notice.withdraw": deciders, "notice.answer": Actors, "notice.bounce": Actors,
	"notice.resume": authority.SetOf(authority.Commander), "contact.read": Readers, "contact.test": Actors, // contact.secret is for administrators only

	"retention.read": Readers, "retention.hold": Readers,
	"retention.release": authority.SetOf(authority.Auditor, authority.Commander), "retention.clock": authority.SetOf(authority.Auditor, authority.Commander),

	"recovered.read": authority.All, "recovered.adopt": Actors, "recovered.drop": Actors,
}
