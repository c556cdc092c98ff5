package respond

import (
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

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
)

func (c *command) incidentTimelineCmd() *cobra.Command {
	var all bool
	var after string
	cmd := &cobra.Command{
		Use: "timeline ID", Short: "Show the last 50 events of an incident", Args: term.Exactly(1),
		Example: "  andon incidents timeline i-7 --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"limit": {"50"}, "before": {strconv.FormatUint(1<<63, 10)}}
			if all || after != "" {
				q = url.Values{"limit": {"500"}}
				if after != "" {
					q.Set("after", after)
				}
			}
			var entries []api.TimelineEntry
			for {
				var page struct {
					Entries []jsontext.Value `json:"entries"`
					After   *uint64          `json:"after"`
					Before  *uint64          `json:"before"`
				}
				if err := c.FetchPath(cmd, "/incidents/"+url.PathEscape(args[0])+"/timeline?"+q.Encode(), &page); err != nil {
					return err
				}
				if page.Before != nil && c.Output != "json" {
					c.Printf("Showing only the latest entries. To see the whole timeline, add --all.\n")
				}
				for _, raw := range page.Entries {
					if c.Output == "json" {
						if err := c.JSON(raw); err != nil {
							return err
						}
						continue
					}
					var e api.TimelineEntry
					if err := term.Unmarshal(raw, &e); err != nil {
						return err
					}
					entries = append(entries, e)
				}
				if page.After == nil || !all {
					c.printTimeline(cmd.Context(), entries)
					return nil
				}
				q.Set("after", strconv.FormatUint(*page.After, 10))
			}
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "show all entries")
	cmd.Flags().StringVar(&after, "after", "", "show only entries after this entry `number`")
	return cmd
}

// printTimeline prints entries by the time when they happened.
func (c *command) printTimeline(ctx context.Context, entries []api.TimelineEntry) {
	slices.SortStableFunc(entries, func(a, b api.TimelineEntry) int { return a.When().Compare(b.When()) })
	erase, eraser := "", term.You
	for _, e := range entries {
		if e.Erased {
			e.Text = "(erased)"
		}
		if !e.HappenedAt.IsZero() {
			e.Text += "  (recorded " + c.Clock(e.At)[:11] + ")"
		}
		if e.Type == "incident.note" && !e.Erased {
			e.Text = "note: " + e.Text
		}
		howToErase := ""
		if e.Commitment != "" && !e.Erased {
			if erase == "" {
				role := c.By(ctx, authority.Unmask)
				erase, eraser = "\n"+strings.Repeat(" ", 35)+"To erase this personal data"+role+": andon ledger erase ", term.Runner(role != "")
			}
			howToErase = erase + e.Commitment
		}
		if e.Restricted {
			e.Text = "[need to know] " + e.Text
		}
		if e.Incident != "" {
			e.Text = "[" + e.Incident + "] " + e.Text
		}
		if len(e.Refs) > 0 && e.Type == "incident.note" {
			e.Text += "  (" + strings.Join(e.Refs, ", ") + ")"
		}
		c.PrintfFor(eraser, "%s  %6d  %-10s %s%s\n", c.Clock(e.When()), e.Seq, c.Cut(c.Person(e.Actor), 10), c.Named(e.Text), term.Lines(howToErase))
	}
}

func (c *command) incidentSplitCmd() *cobra.Command {
	var body incident.SplitSpec
	var entries []string
	var severity string
	cmd := &cobra.Command{
		Use: "split ID TITLE --reason TEXT", Short: "Move part of an incident into a new incident", Args: term.Exactly(2),
		Example: `  andon incidents split i-7 "the other caller" --entry 812,815 --correction c-9 --reason "two causes"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Title, body.Severity = args[1], incident.Severity(severityFlag(severity))
			for _, e := range entries {
				n, err := strconv.ParseUint(e, 10, 64)
				if err != nil {
					return term.Usagef("Use a number from the incident's timeline, such as --entry 812.", "--entry %s is not a timeline entry number.", e)
				}
				body.Entries = append(body.Entries, n)
			}
			if err := c.Need(&body.Reason, "--reason", "two causes"); err != nil {
				return err
			}
			return c.incidentAct(cmd, http.MethodPost, "/incidents/"+url.PathEscape(args[0])+"/split", body, func(v *api.Incident) string { return "andon incidents merge " + v.ID + " " + args[0] })
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&entries, "entry", nil, "`numbers` of the timeline entries to copy to the new incident")
	f.StringSliceVar(&body.Corrections, "correction", nil, "IDs of the `corrections` to move to the new incident")
	f.StringVar(&severity, "severity", "", "severity of the new incident, from SEV-1 (worst) to SEV-4")
	term.RequireReason(f, &body.Reason, "reason for the split, for the audit log")
	return cmd
}

func (c *command) incidentCloseCmd() *cobra.Command {
	var body incident.Closed
	var owners []string
	cmd := &cobra.Command{
		Use: "close ID REASON", Short: "Close an incident and end its playbook runs", Args: term.Exactly(2),
		Long: `Close an incident. First finish or drop its tasks, and lift each active correction or give it an
owner. Closing aborts the incident's playbook runs and settles its open decisions with "do nothing".
A playbook's temporary containment stays active. REASON is one of these:

  resolved                      requires the status resolved
  no_action                     requires a recorded decision
  near_miss                     requires a recorded near miss, and no harm of SEV-3 or worse
  duplicate                     requires --of
  false_positive, benign, test  require that no harm of SEV-3 or worse is recorded
  exercise_ended                is for exercises`,
		Example: "  andon incidents close i-7 resolved --text \"model replaced\" --owner c-5=lead-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Reason = args[1]
			for _, o := range owners {
				cor, who, ok := strings.Cut(o, "=")
				if !ok {
					return term.Usagef("Write the correction and its owner, such as --owner c-5=lead-1.", "--owner %s does not name an operator.", o)
				}
				if body.Owners == nil {
					body.Owners = map[string]string{}
				}
				body.Owners[cor] = who
			}
			var live api.RunList
			if cl, err := c.Client(); err == nil && c.Output != "json" {
				_ = cl.Do(cmd.Context(), http.MethodGet, "/runs?state=live&incident="+url.QueryEscape(args[0]), nil, nil, &live) // closing does not depend on it
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/incidents/"+url.PathEscape(args[0])+"/close", body, func(v *api.Incident) error {
				for _, r := range live.Runs {
					if r.StopGap == nil && v.Status == incident.StatusClosed { // a temporary containment still has to be decided
						c.Printf("warning: Closing the incident aborted run %s of playbook %s. Unfinished: %s.\n", r.ID, r.Playbook, term.Dash(strings.Join(r.Open, "; ")))
					}
				}
				return c.printIncidentAct(v, func(v *api.Incident) string { return "andon incidents reopen " + v.ID })
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Text, "text", "", "closing note for the timeline")
	f.StringVar(&body.Of, "of", "", "ID of the `incident` that this one duplicates")
	f.StringSliceVar(&owners, "owner", nil, "operator responsible for a correction that stays active, such as `c-5=lead-1`")
	return cmd
}

func (c *command) incidentAttachCmd() *cobra.Command {
	var kind, text, name string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "attach ID FILE", Short: "Attach a file to an incident", Args: term.Exactly(2),
		Long:    "Attach a file of up to 25 MiB to an incident, which can hold 1 GiB in total. Andon detects the media\ntype from the content, and refuses programs, scripts and web pages.",
		Example: "  andon incidents attach i-7 answers.json\n  andon incidents attach i-7 capture.bin --type application/octet-stream",
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := mark.marking()
			if err != nil {
				return err
			}
			f, err := os.Open(args[1])
			if err != nil {
				return fmt.Errorf("cannot open the file to attach: %w", err)
			}
			defer f.Close()
			info, err := f.Stat()
			switch {
			case err != nil:
				return fmt.Errorf("cannot read the file to attach: %w", err)
			case !info.Mode().IsRegular():
				return term.Misusef(cmd, "Cannot attach %s, because it is not a regular file.", args[1])
			case info.Size() > incident.MaxAttachment:
				return term.Usagef("Store the file elsewhere, and add a note with its location and SHA-256 hash.", "Cannot attach %s, because it has %d bytes and the limit is %d.", args[1], info.Size(), incident.MaxAttachment)
			}
			if name == "" {
				name = filepath.Base(args[1])
			}
			q := term.Query(map[string]string{"text": text, "name": name})
			if m != nil && m.TLP != "" {
				q.Set("tlp", string(m.TLP))
			}
			if m != nil && m.Need != nil {
				for key, list := range map[string][]string{"operators": m.Need.Operators, "teams": m.Need.Teams, "roles": m.Need.Roles} {
					if len(list) > 0 {
						q.Set(key, strings.Join(list, ","))
					}
				}
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var raw jsontext.Value
			header := http.Header{"Content-Type": {kind}}
			if err := cl.Do(cmd.Context(), http.MethodPost, "/incidents/"+url.PathEscape(args[0])+"/attachments?"+q.Encode(), header, apiclient.Upload{Body: f, Size: info.Size()}, &raw); err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(raw)
			}
			var v api.Incident
			if err := term.Unmarshal(raw, &v); err != nil {
				return err
			}
			undo := ""
			if len(v.Attachments) > 0 {
				id := v.Attachments[len(v.Attachments)-1].ID
				c.Printf("Attached %s as %s.\n", name, id)
				undo = "andon incidents detach " + v.ID + " " + id
			}
			return c.printIncidentAct(&v, func(*api.Incident) string { return undo })
		},
	}
	f := cmd.Flags()
	f.StringVar(&kind, "type", "", "expected media type (default: detected from the content)")
	f.StringVar(&name, "name", "", "name of the attachment (default: the file's name)")
	f.StringVar(&text, "text", "", "description of the file")
	mark.add(cmd)
	return cmd
}

func (c *command) incidentFetchCmd() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "fetch ID ATTACHMENT --to FILE", Short: "Download an incident's attachment", Args: term.Exactly(2),
		Example: "  andon incidents fetch i-7 f-1 --to answers.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if to == "" {
				return term.Usagef("Add --to FILE.", "The file to save the attachment to is missing.")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			resp, err := cl.Send(cmd.Context(), http.MethodGet, "/incidents/"+url.PathEscape(args[0])+"/attachments/"+url.PathEscape(args[1]), nil, nil)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // it may be malicious: never overwrite a file, never make it executable
			if errors.Is(err, fs.ErrExist) {
				return term.Usagef("Pass a different file name to --to.", "The attachment was not saved, because the file %s already exists.", to)
			}
			if err != nil {
				return fmt.Errorf("cannot create a file for the attachment: %w", err)
			}
			n, err := io.Copy(f, io.LimitReader(resp.Body, incident.MaxAttachment+1))
			if err = errors.Join(err, f.Close()); err != nil {
				return fmt.Errorf("cannot download the attachment: %w", errors.Join(err, os.Remove(to)))
			}
			c.Printf("Saved %s (%d bytes, %s, SHA-256 %s).\nwarning: Attachments can be malicious. Open this file only in an isolated environment.\n", to, n, resp.Header.Get("Content-Type"), resp.Header.Get("Andon-Sha256"))
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "`file` to save the attachment to; it must not exist yet")
	return cmd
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
			path := "/incidents/" + url.PathEscape(args[0]) + "/export"
			if format != "" {
				path += "?format=" + url.QueryEscape(format)
			}
			return term.SaveEntries(c.Command, file, func(w io.Writer) error {
				return c.CopyPath(cmd.Context(), path, w)
			})
		},
	}
	cmd.Flags().StringVar(&format, "format", "", "stix for a STIX 2.1 bundle (default: audit log entries)")
	cmd.Flags().StringVarP(&file, "file", "f", "", "new file to write (default: stdout)")
	return cmd
}

func (c *command) incidentDetachCmd() *cobra.Command {
	var reason string
	var yes bool
	cmd := &cobra.Command{
		Use: "detach ID ATTACHMENT --reason TEXT", Short: "Permanently delete an attachment", Args: term.Exactly(2),
		Long:    "Delete an attachment from an incident. You cannot undo this. The audit log still shows that the\nattachment existed. An attachment under a legal hold cannot be deleted, and deleting the receipt of\na filing needs your confirmation.",
		Example: `  andon incidents detach i-7 f-1 --reason "attached by mistake"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "attached to the wrong incident"); err != nil {
				return err
			}
			path := "/incidents/" + url.PathEscape(args[0]) + "/attachments/" + url.PathEscape(args[1]) + "?reason=" + url.QueryEscape(reason)
			detach := func(confirmed bool) error {
				if confirmed {
					path += "&confirm=true"
				}
				return c.incidentAct(cmd, http.MethodDelete, path, nil, func(*api.Incident) string { return "" })
			}
			err := detach(yes)
			refused, ok := errors.AsType[*term.Problem](err)
			if ok && refused.Code == "receipt_in_use" && c.Interactive && c.Output != "json" && c.Confirm(refused.Detail+"\nDelete the receipt?") {
				return detach(true)
			}
			return err
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for deleting the attachment, for the audit log")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation, even if the attachment is the receipt of a filing")
	return cmd
}

func (c *command) incidentPatternsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "patterns", Short: "List near misses by pattern", Args: cobra.NoArgs,
		Example: "  andon incidents patterns",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/near-misses", "patterns", "", []string{"PATTERN", "COUNT", "SAFEGUARDS", "INCIDENTS"}, func(p *incident.Pattern) []string {
				return []string{c.Cut(p.Pattern, 40), strconv.Itoa(p.Count), c.Cut(strings.Join(p.Barriers, "; "), 30), c.Cut(strings.Join(p.Incidents, " "), 24)}
			})
		},
	}
}
