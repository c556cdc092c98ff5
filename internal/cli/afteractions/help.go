package afteractions

const postmortemsHelp = `Write up an incident, starting from a draft that Andon makes from the audit log. Read the draft with
"show", add what only people know with "update", "action" and "disclose", and then "complete" it.
A postmortem has the ID of its incident, or of its correction if there was no incident.

A postmortem is required after a SEV-1 or SEV-2 incident, a hard stop, a use of break-glass, a
correction that probes found ineffective or too broad, a breached restoration, or a successful
appeal. It is due five business days after containment, and never keeps an incident from closing.`

const actionHelp = `Track follow-up work from an incident. Pass a description to add an action item, or an ID such as
ac-1 to update one. An item without an owner or a due date is listed as an idea, with no reminders.

To mark an item as done, give evidence: a URL, a plan version such as plan:3, or the ID of a drill,
an eval or a case. Dropping or postponing an item needs a reason.`

const discloseHelp = `Record who outside your organization will learn about an incident. This command sends nothing.

Choose who learns about it:
  public    Everyone.
  limited   Only customers, partners, peers or authorities.
  deferred  Decide later. Andon reminds you at --until.
  withheld  Nobody.

Both public and limited need --text, and a yes or no for --teaches-attack, --still-open and
--identifies. Andon refuses a public text if any answer is yes, if it names a caller involved in the
incident, or if it repeats a pattern from the incident's filters.`

const completeHelp = `Mark a postmortem as complete once everything is filled in. You need the commander or approver role.
Action items stay open until they are done.

If the incident changes later, the postmortem includes the change and is marked as changed. Run this
command again to accept the change. To keep the text as it is now, export the postmortem.`
