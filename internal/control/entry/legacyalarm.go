package entry

import "strings"

// RewordAlarm returns the text of an alarm in today's wording. An alarm is identified by its text,
// so without this an upgrade would treat a recorded alarm as new and alert about it again.
func RewordAlarm(text string) string {
	if start, ok := strings.CutSuffix(text, "; nothing is erased until an operator confirms the time (andon retention clock)"); ok {
		text = start + ". Automatic erasure of old records is paused until an operator confirms the time: andon ledger retention clock"
	}
	for _, r := range rewordedAlarms {
		if rest, ok := strings.CutPrefix(text, r.earlier); ok && !strings.HasPrefix(text, r.current) {
			return r.current + rest
		}
	}
	return text
}

// rewordedAlarms lists how alarms began in earlier releases, and how they begin now.
var rewordedAlarms = []struct{ earlier, current string }{
	{"the ledger's time jumped from ",
		"The audit log's time jumped from "},
	{"it cosigned ",
		"the gateway cosigned "},
	{"it has seen ",
		"the gateway has seen "},
	{"it cannot cosign the ledger: ",
		"the gateway cannot cosign the audit log: "},
	{"a gateway does not get an answer, which is larger than the bus takes",
		"cannot send a reply to a gateway, because the reply exceeds the size limit of the message bus"},
	{"ignored a message in another gateway's name, or with a revoked credential",
		"the control plane ignored a message whose sender used another gateway's name or a revoked credential"},
	{"a gateway sends more messages than can be handled; the excess is dropped, and other gateways are not delayed",
		"a gateway is sending more messages than the control plane can handle, so the excess is dropped; other gateways are not affected"},
	{"two different emergency orders were signed with the same id; both are active. Find out who used the emergency key",
		"two different emergency orders were signed with the same ID, and both are active. Find out who used the emergency signing key"},
	{"after a restore, the corrections in force differ from those of the earlier state",
		"after a revert, the active corrections do not match the earlier state that was requested"},
	{"a legal order is due, and no correction carries it out",
		"a legal order is due, but no correction enforces it"},
	{"the content of a list is lost; load the list again",
		"the stored content of a caller list is missing or unreadable; load the list again"},
	{"the content of a list is damaged; load the list again",
		"the stored content of a caller list is damaged; load the list again"},
	{"the recipients of a notice are lost, so it is not sent",
		"a notice cannot be sent because the file that lists its recipients is missing"},
	{"no notice can be sent",
		"no notices can be sent because the notice outbox cannot be opened"},
	{"the notice of a playbook cannot be sent; an operator has to tell its recipients",
		"a playbook's notice cannot be sent, so an operator must contact the recipients directly"},
	{"an irreversible step was not approved in time; it can still be approved",
		"a proposal to seal, unseal or destroy a model's weights missed its approval deadline; operators can still approve it"},
	{"the sessions of agents cannot be stored: after a restart, a stop reaches idle ones only when they call again",
		"cannot store agent sessions, so after a restart a stop will cover idle sessions only once they send another request"},
	{"new sessions cannot be added to the corrections that name their ancestors",
		"cannot extend corrections to the new agent sessions that restricted sessions have started"},
	{"an alert endpoint accepts no alerts",
		"an alert endpoint has been failing for at least 10 minutes"},
	{"signals cannot be stored in the signal log; their senders are told",
		"cannot write to the signal log, so incoming signals are rejected with an error"},
	{"the signal log cannot be read, so the counts of triage cases may be too low",
		"cannot read the signal log, so cases may show too few signals"},
	{"old signals cannot be deleted or summarised",
		"old signals cannot be deleted or summarized, so the signal log keeps growing"},
	{"a trigger is reached, and its incident cannot be opened",
		"a trigger reached its threshold, but its incident could not be opened"},
	{"triggers cannot count or fire; this will be retried",
		"triggers cannot count signals or open incidents; retrying"},
	{"an outside witness has seen a ledger that contradicts this one",
		"an external witness server that cosigns the audit log has seen a conflicting version, so the log may have been rolled back or altered"},
	{"the ledger is not sound: keep a copy of the data folder, and run andon ledger verify",
		"the audit log failed its integrity check; keep a copy of the data folder, and run `andon ledger verify` for details"},
	{"the certificate authorities in the data folder are not those of the ledger; the ones in the data folder are used",
		"the certificate authorities in the data folder differ from those in the audit log; Andon is using the ones in the data folder"},
	{"the key that signs orders is not available; gateways continue with their last order, and commands that would make a new one are refused",
		"the policy signing key is unavailable, so commands that change the policy are refused and gateways keep their last policy"},
	{"the chosen signing key is not in use yet; the previous one still signs",
		"the rotation to the new policy signing key has not completed, so the previous key is still in use"},
	{"the key that signs orders does not answer",
		"the control plane cannot access the policy signing key, which it needs to keep sending policy updates to gateways"},
	{"evidence is missing or damaged on the disk",
		"the file of an evidence snapshot is missing or damaged; restore it from a backup"},
	{"erasures are not recorded outside of the data folder: restoring an older backup would bring erased data back. Set control.erasures to a writable file",
		"cannot record erasures outside the data folder, so restoring an older backup would bring erased data back; set control.erasures to a writable file"},
	{"an erasure could not be stored outside of the data folder: restoring an older backup would bring the erased data back. The next start tries again",
		"cannot record an erasure outside the data folder, so restoring an older backup would bring the data back; will retry at the next start"},
	{"data that was erased after the backup was taken could not be erased again; the next start tries again",
		"the restored backup contains data that was later erased, and erasing it again failed; will retry at the next start"},
	{"sessions and join tokens from before the backup could not be ended",
		"cannot end the login sessions and gateway join tokens that the restored backup contains; revoke them manually"},
	{"access that was ended after the backup was taken works again: end it yourself",
		"access that was revoked after the backup works again since the restore; revoke it manually"},
	{"a gateway's state that the ledger has lost could not be recovered; it stays in force at that gateway",
		"cannot recover a gateway's corrections that the control plane has lost; they stay active on that gateway"},
	{"this ledger was restored from a backup: recovered the latest orders from a gateway. Review them: andon status",
		"a backup was restored, and newer changes were recovered from a gateway; to review them, run: andon status"},
	{"a regression case has failed, and its signal was refused",
		"an eval failed, but the signal that reports the failure was rejected"},
	{"a step of a restoration could not be written to the ledger; this is retried. Gateways close a stage that has not passed, and those that have passed stay open",
		"cannot write a restoration's progress to the audit log; retrying. Meanwhile, gateways close the stage under test and keep passed stages open"},
}
