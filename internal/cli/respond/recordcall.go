package respond

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// recordCmd returns the command for v, which changes a record of a kind.
func (c *command) recordCmd(kind *kinds.Kind, v *recordVerb) *cobra.Command {
	r := &recordCall{c: c, verb: v, kind: kind, values: make([]recordValue, len(v.flags))}
	cmd := &cobra.Command{Use: v.use, Short: v.short, Long: v.long, Example: v.example, RunE: r.run}
	for i, f := range v.flags {
		switch value := &r.values[i]; {
		case f.yes:
			cmd.Flags().BoolVar(&value.yes, f.name, false, f.help)
		case f.many:
			cmd.Flags().StringArrayVar(&value.list, f.name, nil, f.help)
		default:
			cmd.Flags().StringVar(&value.text, f.name, "", f.help)
		}
		switch f.name {
		case "owner", "due", "operator", "team", "role": // an empty value removes it
			term.EmptyMeans(cmd, f.name)
		case "lead":
		}
	}
	term.CheckIDsIn(cmd, "ref", "for", "against")
	return cmd
}

// recordCall is a recordVerb with the values of its flags.
type recordCall struct {
	c      *command
	verb   *recordVerb
	kind   *kinds.Kind // an incident or a triage case
	values []recordValue
}

// recordValue is the value of a recordFlag, in the field of the flag's type.
type recordValue struct {
	text string
	list []string
	yes  bool
}

// timeFlags are the flags that take a time as people write it.
var timeFlags = map[string]func(flag, text string, now time.Time) (time.Time, error){"due": term.Future, "at": term.Past}

// run sends the request. If the control plane asks for a reason, it sends it again with one.
func (r *recordCall) run(cmd *cobra.Command, args []string) error {
	c, v := r.c, r.verb
	if n := len(args); c.Interactive && n > 0 && n == len(v.args) && v.args[n-1] == "text" {
		args = append(args, "")
		if err := c.Need(&args[n], "TEXT", "in your words"); err != nil {
			return err
		}
	}
	body, err := r.body(cmd, args)
	if err != nil {
		return err
	}
	err = r.send(cmd, args, body)
	at := slices.IndexFunc(v.flags, func(f recordFlag) bool { return f.name == "reason" })
	if p := (*term.Problem)(nil); at < 0 || body["reason"] != nil || !errors.As(err, &p) || p.Where() != "reason" {
		return err
	}
	reason := ""
	if !v.flags[at].needed {
		reason = term.NoReason // it has to have one
	} else if err := c.Need(&reason, "--reason", "why"); err != nil {
		return err
	}
	body["reason"] = reason
	return r.send(cmd, args, body)
}

func (r *recordCall) body(cmd *cobra.Command, args []string) (map[string]any, error) {
	body, err := r.verb.arguments(cmd, args)
	if err != nil {
		return nil, err
	}
	for i, f := range r.verb.flags {
		if !cmd.Flags().Changed(f.name) {
			continue
		}
		value := r.values[i]
		if read := timeFlags[f.name]; read != nil && value.text != "" {
			at, err := read("--"+f.name, value.text, r.c.Now())
			if err != nil {
				return nil, err
			}
			value.text = at.Format(time.RFC3339)
		}
		if err := f.put(body, value.text, value.list, value.yes); err != nil {
			return nil, err
		}
	}
	switch r.verb.op {
	case ops.SetMarking.Spec:
		return markingBody(body), nil
	case ops.SetTime.Spec:
		return body, r.c.readTime(args, body)
	}
	return body, nil
}

// send sends the fields that were given, and prints the result. The body is a map because an empty value removes a
// field, and the operation's type could not tell that from a flag that was left out.
func (r *recordCall) send(cmd *cobra.Command, args []string, body map[string]any) error {
	message := &ops.Message{Spec: r.verb.op, Args: args[:1], Body: body}
	if r.kind == kinds.TriageCase {
		return term.Run(r.c.Command, cmd, ops.Request[api.TriageCase]{Message: message}, func(v *api.TriageCase) error {
			r.c.printCaseChange(v, r.verb.findUndo(v.ID, nil))
			return nil
		})
	}
	return term.Run(r.c.Command, cmd, ops.Request[api.Incident]{Message: message}, func(v *api.Incident) error {
		r.printIncident(v, body)
		return nil
	})
}

func (r *recordCall) printIncident(v *api.Incident, body map[string]any) {
	undo := r.verb.findUndo(v.ID, v.Next)
	switch r.verb.op {
	case ops.AddRedaction.Spec:
		r.c.Printf("Added the redaction to %s. Recipients see [redacted: %s] instead. Anything already sent is unchanged.\n", v.ID, body["category"])
		return
	case ops.DescribeIncident.Spec:
		if _, isGiven := body["internal_use"]; isGiven && v.InternalUse {
			r.c.Printf("Marked %s as internal use. Periodic summaries list it, unless it is need-to-know.\n", v.ID)
		} else if isGiven {
			r.c.Printf("Incident %s is not marked as internal use, so periodic summaries leave it out.\n", v.ID)
		}
	case ops.SetMarking.Spec:
		if entry, isGiven := body["entry"]; isGiven {
			r.c.Printf("Changed the marking of entry %v.\n", entry)
		} else {
			r.c.Printf("Marked %s as TLP:%s.\n", v.ID, v.TLP)
			r.c.WarnOfExclusion(v.Excluded)
		}
	case ops.SetTask.Spec:
		id, _ := body["id"].(string)
		r.c.printSavedTask(v.Tasks, id)
	case ops.SetTime.Spec:
		name, _ := body["name"].(string)
		r.c.printSavedTime(v.Times, name)
	case ops.SetSeverity.Spec:
		given, _ := body["harm"].([]incident.Fact)
		r.c.printRecordedHarm(v, given)
		r.c.printUnstartedDeadlines(v)
	case ops.SetStatus.Spec:
		if body["to"] != string(v.Status) { // The incident had already passed this status.
			undo = nil
		}
	}
	r.c.printIncidentChange(v, term.TextOf(undo))
}

// printSavedTask prints the task with an ID, or the newest task if id is empty.
func (c *command) printSavedTask(tasks []incident.Task, id string) {
	for _, task := range slices.Backward(tasks) {
		if id == "" || task.ID == id {
			c.Printf("Task %s is %s: %s\n", task.ID, task.Status, task.Text)
			return
		}
	}
}

// printSavedTime prints the value that one of an incident's times now has.
func (c *command) printSavedTime(times []incident.TimeHeld, name string) {
	for _, t := range times {
		if t.Name != name || len(t.History) == 0 {
			continue
		}
		value := "unknown"
		latest := t.History[len(t.History)-1]
		if !latest.Value.IsZero() {
			value = timeText(latest)
		}
		c.Printf("Recorded %s as %s.\n", name, value)
	}
}

// printRecordedHarm prints the status that each of the given harms now has.
func (c *command) printRecordedHarm(v *api.Incident, given []incident.Fact) {
	for _, f := range v.Harm {
		if slices.ContainsFunc(given, func(g incident.Fact) bool { return g.Harm == f.Harm }) {
			c.Printf("Recorded the harm %s as %s.\n", f.Harm, words.Spaced(f.Status))
		}
	}
	if slices.ContainsFunc(given, func(g incident.Fact) bool { return g.Status == "" }) {
		c.Printf("A harm counts as known unless you add :suspected to its name.\n")
	}
}

// findUndo returns the action that undoes the verb, or nil. next has the statuses that an incident can change to.
func (v *recordVerb) findUndo(id string, next []incident.Status) *words.Action {
	if v.undo == nil {
		return nil
	}
	return v.undo(id, next)
}

// readTime accepts the time of an incident's milestone in the forms that other commands take, and its
// name without "_at".
func (c *command) readTime(args []string, body map[string]any) error {
	name, _ := body["name"].(string)
	if slices.Contains(incident.TimeNames, name+"_at") {
		body["name"] = name + "_at"
	}
	text, _ := body["value"].(string)
	if _, _, err := incident.ParseTime(text); text == "" || err == nil {
		return nil
	}
	at, err := term.Past("VALUE", text, c.Now())
	if err != nil {
		return term.Usagef(words.SetTime.On(args[0], name, "yesterday 18:40"),
			"%q is not a valid time. Use a form such as 2026-11-26, 2026-11-26T14:05Z or \"20m ago\".", text)
	}
	switch local := at.In(c.Now().Location()); {
	case local.Format("15:04:05") == "00:00:00": // only a day was given
		body["value"] = local.Format("2006-01-02")
	case strings.Count(text, ":") == 2:
		body["value"] = at.Format(time.RFC3339)
	default:
		body["value"] = at.Format("2006-01-02T15:04Z")
	}
	return nil
}

// arguments parses the arguments after the id. A field with "?" is optional; one with "…" takes
// all remaining arguments.
func (v *recordVerb) arguments(cmd *cobra.Command, args []string) (map[string]any, error) {
	least, most := 1, 1+len(v.args)
	for _, a := range v.args {
		if !strings.HasPrefix(a, "?") {
			least++
		}
		if strings.HasSuffix(a, "…") {
			most = 1 << 10
		}
	}
	if len(args) < least || len(args) > most {
		return nil, term.Misusef(cmd, "This command needs %s, but you passed %d.", words.Plural(int64(least), "argument"), len(args))
	}
	body := map[string]any{}
	for i, field := range v.args {
		if i+1 >= len(args) {
			break
		}
		field = strings.TrimPrefix(field, "?")
		switch {
		case strings.HasSuffix(field, "…"):
			body[strings.TrimSuffix(field, "…")] = args[i+1:]
		case field == "severity":
			body[field] = severityFlag(args[i+1])
		case field == "role" && args[i+1] == "lead":
			body[field] = incident.Commander
		case field == "tlp":
			body[field] = strings.TrimPrefix(strings.ToUpper(args[i+1]), "TLP:")
		default:
			body[field] = args[i+1]
		}
	}
	return body, nil
}

// put sets the field of a flag in the body.
func (f *recordFlag) put(body map[string]any, text string, list []string, yes bool) error {
	read := f.read
	if read == nil {
		read = func(s string) (any, error) { return s, nil }
	}
	switch {
	case f.yes:
		body[f.field] = yes
	case f.field == "harm":
		facts, err := harmFlag(list)
		if err != nil {
			return err
		}
		body[f.field] = facts
	case f.many:
		var out []any
		for _, s := range list {
			if f.read == nil && f.field != "refs" {
				for one := range strings.SplitSeq(s, ",") {
					out = append(out, one)
				}
				continue
			}
			x, err := read(s)
			if err != nil {
				return term.Usagef("", "The value of --%s is invalid: %v.", f.name, err)
			}
			out = append(out, x)
		}
		body[f.field] = out
	default:
		x, err := read(text)
		if err != nil {
			return term.Usagef("", "The value of --%s is invalid: %v.", f.name, err)
		}
		body[f.field] = x
	}
	return nil
}

// markingBody puts the marking together.
func markingBody(flat map[string]any) map[string]any {
	need, marking, body := map[string]any{}, map[string]any{"tlp": flat["tlp"]}, map[string]any{}
	for name, v := range flat {
		switch name {
		case "operators", "teams", "roles":
			need[name] = v
		case "tlp":
		default:
			body[name] = v
		}
	}
	if len(need) > 0 {
		marking["need_to_know"] = need
	}
	body["marking"] = marking
	return body
}

// markFlags are the flags that restrict who may see an incident.
type markFlags struct {
	tlp                     string
	operators, teams, roles []string
}

func (m *markFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&m.tlp, "tlp", "", "Traffic Light Protocol label for sharing: RED, AMBER+STRICT, AMBER (default), GREEN or CLEAR")
	f.StringSliceVar(&m.operators, "need-operator", nil, "`IDs` of the operators who need to know; the record is hidden from others")
	f.StringSliceVar(&m.teams, "need-team", nil, "`teams` that need to know")
	f.StringSliceVar(&m.roles, "need-role", nil, "`roles` that need to know")
}

func (m *markFlags) marking() (*incident.Marking, error) {
	if m.tlp == "" && len(m.operators)+len(m.teams)+len(m.roles) == 0 {
		return nil, nil
	}
	out := &incident.Marking{TLP: incident.TLP(strings.TrimPrefix(strings.ToUpper(m.tlp), "TLP:"))}
	if out.TLP != "" && !slices.Contains(incident.TLPs, out.TLP) {
		return nil, term.Usagef("--tlp AMBER", "%q is not a Traffic Light Protocol label. Use RED, AMBER+STRICT, AMBER, GREEN or CLEAR.", m.tlp)
	}
	if len(m.operators)+len(m.teams)+len(m.roles) > 0 {
		out.Need = &incident.Need{Operators: m.operators, Teams: m.teams, Roles: m.roles}
	}
	return out, nil
}

// printIncidentChange prints an incident briefly after a command has changed it, with its next step. undo may be empty.
func (c *command) printIncidentChange(v *api.Incident, undo term.Text) {
	lead := ""
	if v.Lead != "" {
		lead = ", led by " + c.Person(v.Lead)
	}
	title := c.Titled(v.Title, 2*incident.MaxTitle, v.Kind == incident.Exercise)
	c.Printf("Incident %s is %s (%s%s): %s\n", v.ID, v.Status, severityText(&v.IncidentRow), lead, title)
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w))
	}
	c.warnOfExposed(v)
	postmortem := words.ShowPostmortem.On(v.ID)
	if v.ReviewCompletedBy != "" {
		c.PrintWarning("%s has already completed this incident's postmortem. To see what has changed since: %s", api.LabelInSentences(v.ReviewCompletedBy), postmortem)
	}
	if !undo.IsEmpty() {
		c.Printf("undo: %s\n", term.Emphasize(undo))
	}
	c.printSteps(v)
}
