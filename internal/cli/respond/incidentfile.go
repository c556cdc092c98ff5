package respond

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) incidentTimelineCmd() *cobra.Command {
	var all bool
	var after string
	cmd := &cobra.Command{
		Use: "timeline ID", Short: "Show the last 50 events of an incident", Args: term.Exactly(1),
		Example: "  andon incidents timeline i-7 --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.showTimeline(cmd.Context(), args[0], after, all)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "show all entries")
	cmd.Flags().StringVar(&after, "after", "", "show only entries after this entry `number`")
	return cmd
}

func (c *command) showTimeline(ctx context.Context, id, after string, all bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	request := ops.Call(ops.GetTimeline, id)
	if all || after != "" {
		request = request.With("limit", "500")
	} else {
		request = request.With("limit", "50").With("before", strconv.FormatUint(1<<63, 10))
	}
	var entries []api.TimelineEntry
	for {
		page, raw, err := term.DoWithJSON(ctx, cl, request.With("after", after))
		if err != nil {
			return err
		}
		if c.Output == "json" {
			if err := c.printJSONLines(raw, "entries"); err != nil {
				return err
			}
		} else {
			if page.Before != nil {
				c.Printf("Showing only the latest entries. To see the whole timeline, add --all.\n")
			}
			entries = append(entries, page.Entries...)
		}
		if page.After == nil || !all {
			c.printTimeline(ctx, entries)
			return nil
		}
		after = strconv.FormatUint(*page.After, 10)
	}
}

// printTimeline prints entries by the time when they happened.
func (c *command) printTimeline(ctx context.Context, entries []api.TimelineEntry) {
	slices.SortStableFunc(entries, func(a, b api.TimelineEntry) int { return a.When().Compare(b.When()) })
	findEraser := sync.OnceValue(func() string { return c.By(ctx, authority.Unmask) })
	for _, e := range entries {
		c.Printf("%s  %6d  %-13s %s\n", c.Clock(e.When()), e.Seq, c.Cut(c.Person(e.Actor), 13), c.Named(c.describeTimelineEntry(&e)))
		if e.Commitment != "" && !e.Erased {
			role := findEraser()
			c.PrintfFor(term.Runner(role != ""), "%38sTo erase this personal data%s: %s\n", "", role, term.ErasePersonalData.On(e.Commitment))
		}
	}
}

func (c *command) describeTimelineEntry(e *api.TimelineEntry) string {
	isNote := e.Type == "incident.note"
	text := e.Text
	if e.Erased {
		text = "(erased)"
	} else if isNote {
		text = "note: " + text
	}
	if !e.HappenedAt.IsZero() {
		text += "  (recorded " + c.Clock(e.At)[:11] + ")"
	}
	if e.Restricted {
		text = "[need to know] " + text
	}
	if e.Incident != "" {
		text = "[" + e.Incident + "] " + text
	}
	if isNote && len(e.Refs) > 0 {
		text += "  (" + strings.Join(e.Refs, ", ") + ")"
	}
	return text
}

// splitOptions are the flags of andon incidents split.
type splitOptions struct {
	body     incident.SplitSpec
	entries  []string
	severity string
}

func (c *command) incidentSplitCmd() *cobra.Command {
	var o splitOptions
	cmd := &cobra.Command{
		Use: "split ID TITLE --reason TEXT", Short: "Move part of an incident into a new incident", Args: term.Exactly(2),
		Example: `  andon incidents split i-7 "the other caller" --entry 812,815 --correction c-9 --reason "two causes"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.splitIncident(cmd, args[0], args[1], o) },
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.entries, "entry", nil, "`numbers` of the timeline entries to copy to the new incident")
	f.StringSliceVar(&o.body.Corrections, "correction", nil, "IDs of the `corrections` to move to the new incident")
	f.StringVar(&o.severity, "severity", "", "severity of the new incident, from SEV-1 (worst) to SEV-4")
	term.RequireReason(f, &o.body.Reason, "reason for the split, for the audit log")
	return cmd
}

func (c *command) splitIncident(cmd *cobra.Command, id, title string, o splitOptions) error {
	spec := o.body
	spec.Title = title
	spec.Severity = incident.Severity(severityFlag(o.severity))
	for _, entry := range o.entries {
		n, err := strconv.ParseUint(entry, 10, 64)
		if err != nil {
			return term.Usagef("Use a number from the incident's timeline, such as --entry 812.", "--entry %s is not a timeline entry number.", entry)
		}
		spec.Entries = append(spec.Entries, n)
	}
	if err := c.Need(&spec.Reason, "--reason", "two causes"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.SplitIncident, spec, id), func(v *api.Incident) error {
		c.printIncidentChange(v, term.TextOf(mergeIncident.On(v.ID, id)))
		return nil
	})
}

// closeOptions are the flags of andon incidents close.
type closeOptions struct {
	body   incident.Closed
	owners []string
}

func (c *command) incidentCloseCmd() *cobra.Command {
	var o closeOptions
	cmd := &cobra.Command{
		Use: "close ID REASON", Short: "Close an incident and end its playbook runs", Args: term.Exactly(2),
		Long: `Close an incident. First finish or drop its tasks, and lift each active correction or keep it.
Closing aborts the incident's playbook runs and settles its open decisions with "do nothing".
A playbook's temporary containment stays active. REASON is one of these:

  resolved                      requires the status resolved
  no_action                     requires a recorded decision
  near_miss                     requires a recorded near miss, and no harm of SEV-3 or worse
  duplicate                     requires --of
  false_positive, benign, test  require that no harm of SEV-3 or worse is recorded
  exercise_ended                is for exercises`,
		Example: "  andon incidents status i-7 resolved\n  andon incidents close i-7 resolved --text \"attackers blocked\" --keep",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.closeIncident(cmd, args[0], args[1], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.body.Text, "text", "", "closing note for the timeline")
	f.StringVar(&o.body.Of, "of", "", "ID of the `incident` that this one duplicates")
	f.BoolVar(&o.body.Keep, "keep", false, "keep the remaining corrections active, owned by the incident's lead")
	f.StringSliceVar(&o.owners, "owner", nil, "operator responsible for a correction that stays active, such as `c-5=lead-1`")
	return cmd
}

func (c *command) closeIncident(cmd *cobra.Command, id, reason string, o closeOptions) error {
	closed := o.body
	closed.Reason = reason
	for _, pair := range o.owners {
		correction, owner, ok := strings.Cut(pair, "=")
		if !ok {
			return term.Usagef("Write the correction and its owner, such as --owner c-5=lead-1.", "--owner %s does not name an operator.", pair)
		}
		if closed.Owners == nil {
			closed.Owners = map[string]string{}
		}
		closed.Owners[correction] = owner
	}
	var runs []api.Run
	if c.Output != "json" {
		runs = c.fetchLiveRuns(cmd.Context(), id)
	}
	return term.Run(c.Command, cmd, ops.Send(ops.CloseIncident, closed, id), func(v *api.Incident) error {
		for _, r := range runs {
			if r.StopGap == nil && len(r.Open) > 0 && v.Status == incident.StatusClosed { // A temporary containment still has to be decided.
				unfinished := strings.Join(r.Open, "; ")
				c.PrintWarning("Closing the incident aborted run %s of playbook %s. Unfinished: %s.", r.ID, r.Playbook, unfinished)
			}
		}
		c.printIncidentChange(v, term.TextOf(words.ReopenIncident.On(v.ID)))
		return nil
	})
}

// attachOptions are the flags of andon incidents attach.
type attachOptions struct {
	kind, text, name string
	mark             markFlags
}

func (c *command) incidentAttachCmd() *cobra.Command {
	var o attachOptions
	cmd := &cobra.Command{
		Use: "attach ID FILE", Short: "Attach a file to an incident", Args: term.Exactly(2),
		Long:    "Attach a file of up to 25 MiB to an incident, which can hold 1 GiB in total. Andon detects the media\ntype from the content, and refuses programs, scripts and web pages.",
		Example: "  andon incidents attach i-7 answers.json\n  andon incidents attach i-7 capture.bin --type application/octet-stream",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.attachFile(cmd, args[0], args[1], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.kind, "type", "", "expected media type (default: detected from the content)")
	f.StringVar(&o.name, "name", "", "name of the attachment (default: the file's name)")
	f.StringVar(&o.text, "text", "", "description of the file")
	o.mark.add(cmd)
	return cmd
}

func (c *command) attachFile(cmd *cobra.Command, id, file string, o attachOptions) error {
	marking, err := o.mark.marking()
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("cannot open the file to attach: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return fmt.Errorf("cannot read the file to attach: %w", err)
	case !info.Mode().IsRegular():
		return term.Misusef(cmd, "Cannot attach %s, because it is not a regular file.", file)
	case info.Size() > incident.MaxAttachment:
		return term.Usagef("Store the file elsewhere, and add a note with its location and SHA-256 hash.",
			"Cannot attach %s, because it has %d bytes and the limit is %d.", file, info.Size(), incident.MaxAttachment)
	}
	name := cmp.Or(o.name, filepath.Base(file))
	request := ops.Upload(ops.AttachFile, apiclient.Upload{Body: f, Size: info.Size()}, id).
		With("name", name).
		With("text", o.text).
		WithQuery(encodeMarking(marking)).
		WithHeader(http.Header{"Content-Type": {o.kind}})
	return term.Run(c.Command, cmd, request, func(v *api.Incident) error {
		var undo term.Text
		if len(v.Attachments) > 0 {
			attachment := v.Attachments[len(v.Attachments)-1].ID
			c.Printf("Attached %s as %s.\n", name, attachment)
			undo = term.TextOf(words.DetachFile.On(v.ID, attachment))
		}
		c.printIncidentChange(v, undo)
		return nil
	})
}

// encodeMarking returns the query parameters for the marking of an attachment, which may be nil.
func encodeMarking(m *incident.Marking) url.Values {
	if m == nil {
		return nil
	}
	query := url.Values{"tlp": {string(m.TLP)}}
	if m.Need != nil {
		query.Set("operators", strings.Join(m.Need.Operators, ","))
		query.Set("teams", strings.Join(m.Need.Teams, ","))
		query.Set("roles", strings.Join(m.Need.Roles, ","))
	}
	return query
}

func (c *command) incidentFetchCmd() *cobra.Command {
	var to, forIncident, reason string
	cmd := &cobra.Command{
		Use: "fetch ID ATTACHMENT --to FILE", Short: "Download an incident's attachment", Args: term.Exactly(2),
		Example: "  andon incidents fetch i-7 f-1 --to answers.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.GetAttachment, args[0], args[1]).With("incident", forIncident).With("reason", reason)
			return c.saveAttachment(cmd.Context(), request.Message, to)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "`file` to save the attachment to; it must not exist yet")
	cmd.Flags().StringVar(&forIncident, "incident", "", "for an eval with recorded requests: `ID` of the open incident for which you need it (default: its own)")
	cmd.Flags().StringVar(&reason, "reason", "", "for an eval with recorded requests: reason why you need it, recorded in the audit log")
	return cmd
}

func (c *command) saveAttachment(ctx context.Context, download *ops.Message, file string) error {
	if file == "" {
		return term.Usagef("Add --to FILE.", "The file to save the attachment to is missing.")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	resp, err := download.Open(ctx, &cl.Client)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	// The attachment may be malicious, so it never overwrites a file and is never executable.
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return term.Usagef("Pass a different file name to --to.", "The attachment was not saved, because the file %s already exists.", file)
	}
	if err != nil {
		return fmt.Errorf("cannot create a file for the attachment: %w", err)
	}
	n, copyErr := io.Copy(f, io.LimitReader(resp.Body, incident.MaxAttachment+1))
	if err := errors.Join(copyErr, f.Close()); err != nil {
		return fmt.Errorf("cannot download the attachment: %w", errors.Join(err, os.Remove(file)))
	}
	c.Printf("Saved %s (%d bytes, %s, SHA-256 %s).\n", file, n, resp.Header.Get("Content-Type"), resp.Header.Get("Andon-Sha256"))
	c.PrintWarning("Attachments can be malicious. Open this file only in an isolated environment.")
	return nil
}

func (c *command) incidentExportCmd() *cobra.Command {
	var format, file string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export an incident's audit log entries, or a STIX bundle", Args: term.Exactly(1),
		Long: `Export an incident's entries as JSON Lines, each with a proof that it is in the audit log. The export
omits attachments and the text of personal notes. To verify the export on any machine:
  andon ledger verify --export FILE --public-key ledger.pub

With --format stix, the export is a STIX 2.1 bundle instead, with the incident's redactions applied.

` + term.ClearTextHelp,
		Example: "  andon incidents export i-7 -f i-7.jsonl\n  andon incidents export i-7 --format stix -f i-7.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.ExportIncident, args[0]).With("format", format)
			return term.SaveEntries(c.Command, file, func(w io.Writer) error {
				return c.Copy(cmd.Context(), request.Message, w)
			})
		},
	}
	cmd.Flags().StringVar(&format, "format", "", "stix for a STIX 2.1 bundle (default: audit log entries)")
	cmd.Flags().StringVarP(&file, "file", "f", "", "new file to write (default: stdout)")
	return cmd
}

// detachOptions are the flags of andon incidents detach.
type detachOptions struct {
	reason string
	yes    bool
}

func (c *command) incidentDetachCmd() *cobra.Command {
	var o detachOptions
	cmd := &cobra.Command{
		Use: "detach ID ATTACHMENT --reason TEXT", Short: "Permanently delete an attachment", Args: term.Exactly(2),
		Long:    "Delete an attachment from an incident. You cannot undo this. The audit log still shows that the\nattachment existed. An attachment under a legal hold cannot be deleted, and deleting the receipt of\na filing needs your confirmation.",
		Example: `  andon incidents detach i-7 f-1 --reason "attached by mistake"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.detachFile(cmd, args[0], args[1], o) },
	}
	term.RequireReason(cmd.Flags(), &o.reason, "reason for deleting the attachment, for the audit log")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation, even if the attachment is the receipt of a filing")
	return cmd
}

func (c *command) detachFile(cmd *cobra.Command, id, attachment string, o detachOptions) error {
	if err := c.Need(&o.reason, "--reason", "attached to the wrong incident"); err != nil {
		return err
	}
	request := ops.Call(ops.RemoveAttachment, id, attachment).With("reason", o.reason)
	detach := func(confirmed bool) error {
		return term.Run(c.Command, cmd, request.WithFlag("confirm", confirmed), func(v *api.Incident) error {
			c.printIncidentChange(v, term.Text{})
			return nil
		})
	}
	err := detach(o.yes)
	refused, isProblem := errors.AsType[*term.Problem](err)
	asks := isProblem && refused.Code == "receipt_in_use" && c.Interactive && c.Output != "json"
	if asks && c.Confirm(refused.Detail+"\nDelete the receipt?") {
		return detach(true)
	}
	return err
}

func (c *command) incidentPatternsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "patterns", Short: "List near misses by pattern", Args: cobra.NoArgs,
		Example: "  andon incidents patterns",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listPatterns(cmd) },
	}
}

func (c *command) listPatterns(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListNearMisses), term.Listing[api.NearMissList, incident.Pattern]{
		Items: func(list *api.NearMissList) *[]incident.Pattern { return &list.Patterns },
		Head:  []string{"PATTERN", "COUNT", "SAFEGUARDS", "INCIDENTS"},
		Row: func(p *incident.Pattern) []string {
			return []string{
				c.Cut(p.Pattern, 40), strconv.Itoa(p.Count),
				c.Cut(strings.Join(p.Barriers, "; "), 30), c.Cut(strings.Join(p.Incidents, " "), 24),
			}
		},
	})
}
