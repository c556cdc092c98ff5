package respond

import (
	"context"
	"encoding/json/jsontext"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) incidentsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Incident, "incidents", "Track an incident from the first signal until it is closed", c.incidentCreateCmd(), c.incidentListCmd(), c.incidentShowCmd(), c.incidentTimelineCmd(),
		c.incidentSplitCmd(), c.incidentAttachCmd(), c.incidentFetchCmd(), c.incidentDetachCmd(), c.incidentCloseCmd(), c.incidentPatternsCmd(), c.incidentExportCmd())
	cmd.Long = `Track a problem that you are responding to. Each command prints the next step.

  open → investigating → contained → recovering → resolved → closed

You can skip statuses. Before an incident can be contained, it needs a recorded decision or a
correction that is or was active. Pass --incident ID with each correction to link the two.

The severity cannot be lower than the recorded harm requires. An incident with a need-to-know list
is hidden from everyone except those on the list, its role holders, auditors and administrators.`
	cmd.Example = "  andon incidents create --case t-1\n  andon incidents show i-1"
	for i := range incidentVerbs {
		cmd.AddCommand(c.recordCmd(kinds.Incident, &incidentVerbs[i]))
	}
	return cmd
}

func (c *command) signalsCmd() *cobra.Command {
	return term.Noun(kinds.Signal, "signals", "Send and list observations that something may be wrong",
		c.signalSendCmd(), c.signalEvaluationCmd(), c.signalListCmd(), c.signalShowCmd(), c.signalTypesCmd(), c.signalSourcesCmd(),
		c.signalOutcomesCmd(), c.signalReviewedCmd(), c.reportsCmd())
}

func (c *command) casesCmd() *cobra.Command {
	cmd := term.Noun(kinds.TriageCase, "cases", "Triage groups of similar signals", c.caseListCmd(), c.caseShowCmd(), c.caseCreateCmd())
	for i := range caseVerbs {
		cmd.AddCommand(c.recordCmd(kinds.TriageCase, &caseVerbs[i]))
	}
	cmd.AddCommand(c.mutesCmd())
	return cmd
}

// incidentOptions are the flags of andon incidents create.
type incidentOptions struct {
	spec              incident.OpenSpec
	severity          string
	harm              []string
	finding, exercise bool
	mark              markFlags
}

func (c *command) incidentCreateCmd() *cobra.Command {
	var o incidentOptions
	cmd := &cobra.Command{
		Use: "create [TITLE]", Short: "Create an incident, directly or from a case", Args: cobra.MaximumNArgs(1),
		Long: `Create an incident to coordinate the response to a problem. With --case, the incident takes its
title, severity and subject from the case. Without any severity or harm, Andon assumes SEV-2.`,
		Example: `  andon incidents create --case t-3
  andon incidents create "Wrong doses" --model sim-large --harm serious_health:suspected
  andon incidents create "November drill" --exercise`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.createIncident(cmd, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.severity, "severity", "", "severity from SEV-1 (worst) to SEV-4; if unsure, choose the more severe level")
	f.StringArrayVar(&o.harm, "harm", nil, "harm that the incident caused, as `HARM[:suspected|known]`: "+strings.Join(harmNames(), ", "))
	f.StringVar(&o.spec.Text, "text", "", "description of what you know so far")
	f.StringSliceVar(&o.spec.Cases, "case", nil, "IDs of the `cases` that led to the incident")
	f.StringSliceVar(&o.spec.Corrections, "correction", nil, "IDs of existing `corrections` to add to the incident")
	f.StringVar(&o.spec.Commander, "lead", "", "`operator` who leads the incident (default: you)")
	f.BoolVar(&o.finding, "finding", false, "record a finding that has not caused harm yet")
	f.BoolVar(&o.exercise, "exercise", false, "mark the incident as an exercise; this cannot be changed later")
	f.StringSliceVar(&o.spec.Subject.Models, "model", nil, "affected `models`")
	f.StringSliceVar(&o.spec.Subject.Orgs, "org", nil, "`organizations` involved")
	f.StringSliceVar(&o.spec.Subject.Users, "user", nil, "`users` involved, by name or pseudonym")
	f.StringSliceVar(&o.spec.Subject.Keys, "key", nil, "`IDs` of the API keys involved")
	o.mark.add(cmd)
	term.SetCommonFlags(cmd, "case model harm severity lead text correction exercise")
	return cmd
}

func (c *command) createIncident(cmd *cobra.Command, args []string, o incidentOptions) (err error) {
	spec := o.spec
	spec.Severity = incident.Severity(severityFlag(o.severity))
	spec.Harm, err = harmFlag(o.harm)
	if err != nil {
		return err
	}
	spec.Marking, err = o.mark.marking()
	if err != nil {
		return err
	}
	spec.Title, err = c.titleOf(cmd, args, spec.Cases)
	if err != nil {
		return err
	}
	if o.finding {
		spec.Entry = incident.EntryFinding
	}
	if o.exercise {
		spec.Kind = incident.Exercise
	}
	return term.Run(c.Command, cmd, ops.Send(ops.OpenIncident, spec), func(v *api.Incident) error {
		c.WarnOfExclusion(v.Excluded)
		c.printUnstartedDeadlines(v)
		c.printIncidentChange(v, undoOpen(v.ID, o.exercise, spec.Harm))
		c.UnknownModels(cmd.Context(), spec.Subject.Models)
		return nil
	})
}

// titleOf returns the title of an incident: the one that was given, or that of its triage case.
func (c *command) titleOf(cmd *cobra.Command, args, cases []string) (title string, err error) {
	switch {
	case len(args) == 1:
		return args[0], nil
	case len(cases) > 0:
		v, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetTriageCase, cases[0]))
		return v.Title, err
	}
	err = c.Need(&title, "TITLE", "what happened, in one line")
	return title, err
}

// undoOpen returns the commands that close an incident opened by mistake.
func undoOpen(id string, exercise bool, facts []incident.Fact) term.Text {
	if exercise {
		return term.TextOf(words.CloseIncident.On(id, "exercise_ended"))
	}
	closeIncident := words.CloseIncident.On(id, "false_positive")
	if !incident.FloorOf(facts).Worse(incident.Sev4) {
		return term.TextOf(closeIncident)
	}
	// An incident cannot be closed as a false positive while harm is recorded.
	var ruleOut []string
	for _, f := range facts {
		ruleOut = append(ruleOut, "--harm", string(f.Harm)+":ruled_out")
	}
	return term.Textf("%s, then %s", words.SetSeverity.On(id, ruleOut...), closeIncident)
}

// printFound prints where the words were found, and how far the search went.
func (c *command) printFound(list *api.IncidentList) {
	for _, f := range list.Found {
		c.Printf("  %s, entry %d, %s, %s: %s\n", f.Incident, f.Seq, words.Until(f.At, c.Now()), f.Type, c.Cut(f.Text, 120))
	}
	if len(list.Cut) > 0 {
		c.PrintWarning("These incidents have long timelines, so only their newest entries were searched: %s.", c.Cut(strings.Join(list.Cut, ", "), 200))
	}
	if list.After == "" {
		return
	}
	searched := 0
	if list.Searched != nil {
		searched = *list.Searched
	}
	c.Printf("Searched %d timeline entries, back to incident %s. To search older incidents, add --after %s.\n", searched, list.After, list.After)
}

// incidentListOptions are the flags of andon incidents list.
type incidentListOptions struct {
	status, severity, model, search, after, limit string
	all, exercises, texts                         bool
}

func (c *command) incidentListCmd() *cobra.Command {
	var o incidentListOptions
	cmd := &cobra.Command{
		Use: "list", Short: "List open incidents, newest first",
		Example: "  andon incidents list --severity 1\n  andon incidents list --all --search dose --texts", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.listIncidents(cmd.Context(), o) },
	}
	f := cmd.Flags()
	f.BoolVar(&o.all, "all", false, "include closed incidents")
	f.BoolVar(&o.exercises, "exercises", false, "include exercises")
	f.StringVar(&o.status, "status", "", "show only incidents with this status, such as contained")
	f.StringVar(&o.severity, "severity", "", "show only incidents with this severity, such as SEV-1")
	f.StringVar(&o.model, "model", "", "show only incidents that affect this model")
	f.BoolVar(&o.texts, "texts", false, "with --search: also search notes, hypotheses, evidence and the rest of the timeline")
	f.StringVarP(&o.search, "search", "q", "", "`words` to find in the title or the subject")
	f.StringVar(&o.after, "after", "", "show the page after this incident `ID`")
	f.StringVar(&o.limit, "limit", "", "maximum number of results")
	return cmd
}

// incidentListJSON is what andon incidents list --texts prints with -o json. The incidents are unchanged.
type incidentListJSON struct {
	Total     int                 `json:"total"`
	Incidents []jsontext.Value    `json:"incidents"`
	After     string              `json:"after"`
	Searched  int                 `json:"searched"`
	Found     []api.IncidentFound `json:"found"`
	Cut       []string            `json:"cut"`
}

func (c *command) listIncidents(ctx context.Context, o incidentListOptions) error {
	request := ops.Call(ops.ListIncidents).
		WithFlag("open", !o.all && o.status == "").
		With("status", o.status).
		With("severity", severityFlag(o.severity)).
		With("model", o.model).
		With("q", o.search).
		With("after", o.after).
		With("limit", o.limit)
	if o.exercises {
		request = request.With("kind", "all")
	}
	if o.texts {
		if o.search == "" {
			example := term.WithShellText(words.ListIncidents.With("--texts"), `--search "wrong dose"`)
			return term.Usagef(example, "--texts searches timelines, so it needs search words. Pass them with --search.")
		}
		request = request.With("in", "texts")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	list, raw, err := term.DoWithJSON(ctx, cl, request)
	if err != nil {
		return err
	}
	if c.Output != "json" {
		c.printIncidents(&list, o.texts)
		return nil
	}
	var out incidentListJSON
	if err := term.Unmarshal(raw, &out); err != nil {
		return err
	}
	if o.texts {
		return c.JSON(out)
	}
	return c.JSON(out.Incidents)
}

func (c *command) printIncidents(list *api.IncidentList, searchedTexts bool) {
	rows := [][]string{{"ID", "STATUS", "SEVERITY", "TITLE", "LEAD", "CORRECTIONS", "OPENED"}}
	for _, v := range list.Incidents {
		rows = append(rows, []string{
			v.ID, string(v.Status), c.Render(severityText(&v)), c.Titled(v.Title, 48, v.Kind == incident.Exercise),
			term.Dash(c.Person(v.Lead)), strconv.Itoa(v.InForce), words.Until(v.OpenedAt, c.Now()),
		})
	}
	term.Table(c.Stdout, rows, term.SeverityColumn("SEVERITY"))
	if searchedTexts {
		c.printFound(list)
	} else if list.After != "" {
		c.Printf("Showing %d of %d incidents. For the next page, add --after %s.\n", len(list.Incidents), list.Total, list.After)
	}
}

func (c *command) incidentShowCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show an incident's status, lead, corrections and next step", Args: term.Exactly(1),
		Example: "  andon incidents show i-1\n  andon incidents show i-1 --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetIncident, args[0]).WithFlag("affected", true), func(v *api.Incident) error {
				c.printIncident(v, c.fetchLiveRuns(cmd.Context(), v.ID), all)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also show the subject, cases, visibility and automatically recorded times")
	return cmd
}

// fetchLiveRuns returns an incident's playbook runs that have not ended. It ignores errors, because not every role
// may see runs.
func (c *command) fetchLiveRuns(ctx context.Context, id string) []api.Run {
	list, _ := term.Fetch(ctx, c.Command, ops.Call(ops.ListRuns).With("state", "live").With("incident", id))
	return list.Runs
}

// printSteps prints what to do about an incident: whom to tell or report to, and then the next step of the response.
func (c *command) printSteps(v *api.Incident) {
	others := listOtherSteps(v)
	if f := v.NextFiling; f != nil && len(others) == 0 { // The control plane is older.
		c.Printf("Next reporting deadline: %s, for filing %s (%s %s)\n", filing.DescribeDeadline(*f, c.Now()), f.ID, f.Regime, f.Report)
	}
	for i := range others {
		c.PrintStep(&others[i], "")
	}
	c.PrintStep(v.Step, v.NextStep)
}
