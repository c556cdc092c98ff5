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
		Use: "timeline ID", Short: "Show the timeline from the ledger; the last 50 entries unless --all", Args: term.Exactly(1),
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
				if err := c.Fetch(cmd, "/incidents/"+url.PathEscape(args[0])+"/timeline?"+q.Encode(), &page); err != nil {
					return err
				}
				if page.Before != nil && c.Output != "json" {
					c.Printf("… earlier entries: --all\n")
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
	cmd.Flags().StringVar(&after, "after", "", "entries after this `number`")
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
			e.Text += "  (written " + c.Clock(e.At)[:11] + ")"
		}
		if e.Type == "incident.note" && !e.Erased {
			e.Text = "note: " + e.Text
		}
		howToErase := ""
		if e.Commitment != "" && !e.Erased {
			if erase == "" {
				role := c.By(ctx, authority.Unmask)
				erase, eraser = "\n"+strings.Repeat(" ", 35)+"to erase it"+role+": andon ledger erase ", term.Runner(role != "")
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
		Use: "split ID TITLE --reason TEXT", Short: "Move a part of an incident into a new one", Args: term.Exactly(2),
		Example: `  andon incidents split i-7 "the other caller" --entry 812,815 --correction c-9 --reason "two causes"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Title, body.Severity = args[1], incident.Severity(severityFlag(severity))
			for _, e := range entries {
				n, err := strconv.ParseUint(e, 10, 64)
				if err != nil {
					return term.Usagef("--entry 812", "--entry %s is not the number of an entry", e)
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
	f.StringSliceVar(&entries, "entry", nil, "`numbers` of entries to show on the new timeline, too")
	f.StringSliceVar(&body.Corrections, "correction", nil, "`corrections` that belong to the new incident")
	f.StringVar(&severity, "severity", "", "SEV-1 to SEV-4")
	term.RequireReason(f, &body.Reason, "why")
	return cmd
}

func (c *command) incidentCloseCmd() *cobra.Command {
	var body incident.Closed
	var owners []string
	cmd := &cobra.Command{
		Use: "close ID REASON", Short: "Close an incident and abort its runs, with a reason: " + strings.Join(incident.Closings, ", "), Args: term.Exactly(2),
		Example: "  andon incidents close i-7 resolved --text \"model replaced\" --owner c-5=lead-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Reason = args[1]
			for _, o := range owners {
				cor, who, ok := strings.Cut(o, "=")
				if !ok {
					return term.Usagef("--owner c-5=lead-1", "--owner %s does not name an operator", o)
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
						c.Printf("warning: closing it aborted the run %s of %s; left open: %s\n", r.ID, r.Playbook, term.Dash(strings.Join(r.Open, "; ")))
					}
				}
				return c.printIncidentAct(v, func(v *api.Incident) string { return "andon incidents reopen " + v.ID })
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Text, "text", "", "explanation")
	f.StringVar(&body.Of, "of", "", "the other `incident`, for a duplicate")
	f.StringSliceVar(&owners, "owner", nil, "`c-5=lead-1`: operator responsible for a correction that stays in force")
	return cmd
}

func (c *command) incidentAttachCmd() *cobra.Command {
	var kind, text, name string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "attach ID FILE", Short: "Attach a file; its media type is detected from its content", Args: term.Exactly(2),
		Example: "  andon incidents attach i-7 answers.json\n  andon incidents attach i-7 capture.bin --type application/octet-stream",
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := mark.marking()
			if err != nil {
				return err
			}
			f, err := os.Open(args[1])
			if err != nil {
				return fmt.Errorf("attach: %w", err)
			}
			defer f.Close()
			info, err := f.Stat()
			switch {
			case err != nil:
				return fmt.Errorf("attach: %w", err)
			case !info.Mode().IsRegular():
				return term.Misusef(cmd, "%s is not a regular file", args[1])
			case info.Size() > incident.MaxAttachment:
				return term.Usagef("note where it is kept, and its SHA-256", "%s has %d bytes; at most %d", args[1], info.Size(), incident.MaxAttachment)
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
			return c.printIncidentAct(&v, func(*api.Incident) string {
				if len(v.Attachments) == 0 {
					return ""
				}
				return "andon incidents detach " + v.ID + " " + v.Attachments[len(v.Attachments)-1].ID
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&kind, "type", "", "expected media type (default: detected from the content)")
	f.StringVar(&name, "name", "", "name of the attachment (default: that of the file)")
	f.StringVar(&text, "text", "", "what it shows")
	mark.add(cmd)
	return cmd
}

func (c *command) incidentFetchCmd() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "fetch ID ATTACHMENT --to FILE", Short: "Save an attachment of an incident", Args: term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if to == "" {
				return term.Usagef("--to FILE", "--to is required: the file to write")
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
				return term.Usagef("--to ANOTHER", "%s already exists and is not overwritten", to)
			}
			if err != nil {
				return fmt.Errorf("fetch: %w", err)
			}
			n, err := io.Copy(f, io.LimitReader(resp.Body, incident.MaxAttachment+1))
			if err = errors.Join(err, f.Close()); err != nil {
				return fmt.Errorf("fetch: %w", errors.Join(err, os.Remove(to)))
			}
			c.Printf("%s  %d bytes  %s  sha256 %s\nit may be malicious: open it only in an isolated environment\n", to, n, resp.Header.Get("Content-Type"), resp.Header.Get("Andon-Sha256"))
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "new `file` to write")
	return cmd
}

func (c *command) incidentExportCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export the ledger entries of an incident, each with its proof", Args: term.Exactly(1),
		Long: `Export the ledger entries of an incident as JSON lines, each with the proof that it is in the
ledger. Files and the texts of personal notes are left out. To check the export on any machine:
  andon ledger verify --export FILE --public-key ledger.pub

` + term.ClearTextHelp,
		Example: "  andon incidents export i-7 -f i-7.jsonl",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.SaveEntries(c.Command, file, func(w io.Writer) error {
				return c.Copy(cmd.Context(), "/incidents/"+url.PathEscape(args[0])+"/export", w)
			})
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "new file to write (default: stdout)")
	return cmd
}

func (c *command) incidentDetachCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "detach ID ATTACHMENT --reason TEXT", Short: "Delete an attachment permanently; the ledger keeps that it existed", Args: term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "it is of another case"); err != nil {
				return err
			}
			return c.incidentAct(cmd, http.MethodDelete, "/incidents/"+url.PathEscape(args[0])+"/attachments/"+url.PathEscape(args[1])+"?reason="+url.QueryEscape(reason), nil, func(*api.Incident) string { return "attach the file again, if you still have it" })
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	return cmd
}

func (c *command) incidentPatternsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "patterns", Short: "List near misses by pattern", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/near-misses", "patterns", "", []string{"PATTERN", "TIMES", "STOPPED BY", "INCIDENTS"}, func(p *incident.Pattern) []string {
				return []string{c.Cut(p.Pattern, 40), strconv.Itoa(p.Count), c.Cut(strings.Join(p.Barriers, "; "), 30), c.Cut(strings.Join(p.Incidents, " "), 24)}
			})
		},
	}
}
