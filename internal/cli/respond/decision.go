package respond

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) decisionsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Decision, "decisions", "Compare options, choose one before a deadline and record why",
		c.decisionOpenCmd(), c.decisionListCmd(), c.decisionShowCmd(), c.decisionCompareCmd(), c.decisionDoCmd(), c.dissentCmd(), c.criteriaCmd())
	cmd.Long = `Use a decision to compare ways to respond to an incident. For each option, Andon shows what it
restricts, who is affected, how fast it takes effect, how to undo it and which approvals it needs.
Doing nothing is always an option.

If nobody decides by the deadline, Andon applies the default option. If the default would loosen a
restriction or end running requests with a hard stop, Andon alerts your team instead.`
	return cmd
}

// maxOptionsFile is the largest file of options, in bytes; the control plane accepts less.
const maxOptionsFile = 1 << 20

// optionsFrom reads the body of a decision from a file, or from standard input for "-". It is a
// list of options, or an object as in the API.
func (c *command) optionsFrom(name string) (map[string]jsontext.Value, error) {
	from := c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("cannot open the options file: %w", err)
		}
		defer f.Close()
		from = f
	}
	data, err := io.ReadAll(io.LimitReader(from, maxOptionsFile+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the options file: %w", err)
	}
	if len(data) > maxOptionsFile {
		return nil, term.Usagef("Refer to a caller list by name instead of including its entries: andon callers lists", "The options file %s is larger than the limit of 1 MiB.", name)
	}
	if data, err = textfile.Decode(data); err != nil {
		return nil, fmt.Errorf("cannot read the options file %s: %w", name, err)
	}
	body := map[string]jsontext.Value{}
	if jsontext.Value(data).Kind() == '[' {
		if v := jsontext.Value(data); v.IsValid() {
			body["options"] = v
			return body, nil
		}
	}
	if err := json.Unmarshal(data, &body); err != nil {
		return nil, term.Usagef(`Use JSON such as [{"title":"limit","apply":[{"kind":"rate",…}]}, {"title":"lift","lift":["c-1"]}].`, "The file %s must contain a JSON list of options, or an object with such a list: %v.", name, err)
	}
	return body, nil
}

func (c *command) decisionOpenCmd() *cobra.Command {
	var threat, inc, options, within, standing, known, missing, waiting string
	var models, values []string
	cmd := &cobra.Command{
		Use: "create [QUESTION] [--threat THREAT] [model=NAME | key=ID | …] [--options FILE]", Short: "Create a decision with suggested options, your own, or both", Args: cobra.ArbitraryArgs,
		Long: `Create a decision so that you can compare options before you act. Nothing is applied yet.

--threat adds Andon's suggested corrections as options, narrowest first. For a threat in your plan,
it also adds the steps of the threat's playbooks.

--options reads a JSON list of at most 1 MiB. Each option has a "title" and an action: "apply"
(corrections), "lift" (IDs), "restore" ({"before": "c-1"}) or "playbook" ({"name": …, "step": …}).
A decision can have up to 16 options, and each option can apply or lift up to 8 corrections.`,
		Example: `  andon incidents decisions create --threat tool_misuse --model sim-large --incident i-3
  andon incidents decisions create --threat account_misuse key=k-2
  andon incidents decisions create "does the stop stay over the week-end?" --options options.json --within 4h --default "keep it"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			scope := correction.Scope{Models: models}
			question, err := questionAndScope(args, &scope)
			if err != nil {
				return err
			}
			body := map[string]any{}
			if options != "" {
				read, err := c.optionsFrom(options)
				if err != nil {
					return err
				}
				for k, v := range read {
					body[k] = v
				}
			}
			if options == "" && threat == "" {
				return term.Usagef("andon incidents decisions create --help", "A decision needs options to choose from. Use --threat for suggestions, or --options for your own.")
			}
			if threat != "" {
				body["case"] = map[string]any{"threat": threat, "scope": scope}
				vars, err := pairs("var", values)
				if err != nil {
					return err
				}
				if vars != nil {
					body["vars"] = vars
				}
			} else if term.Given(&scope) || len(values) > 0 {
				return term.Usagef("Add --threat THREAT, or remove these arguments.", "You can use --model, --var and arguments such as key=k-2 only with --threat.")
			}
			for k, v := range map[string]string{"question": question, "incident": inc, "default": standing, "known": known, "missing": missing, "cost_of_waiting": waiting} {
				if v != "" {
					body[k] = v
				}
			}
			if _, given := body["deadline"]; cmd.Flags().Changed("within") || body["within"] == nil && !given {
				body["within"] = within
			}
			return c.decisionSent(cmd, "/decisions", body, func(d *api.DecisionRecord) string { return "" })
		},
	}
	f := cmd.Flags()
	f.StringVar(&threat, "threat", "", "threat whose suggested corrections become options (see andon corrections suggest)")
	f.StringSliceVar(&models, "model", nil, "models that the threat affects (default: the threat's models in the plan, or all)")
	f.StringArrayVar(&values, "var", nil, "variable for the threat's playbooks, as NAME=VALUE")
	f.StringVar(&options, "options", "", "JSON file with your own options, or - for standard input")
	f.StringVar(&inc, "incident", "", "ID of the incident that the decision belongs to")
	f.StringVar(&within, "within", "1h", "time until the deadline, 1m to 30d")
	f.StringVar(&standing, "default", "", "title of the option that applies if no one decides in time (default: do nothing)")
	f.StringVar(&known, "known", "", "facts that you know so far")
	f.StringVar(&missing, "missing", "", "facts that you lack and that could change the decision")
	f.StringVar(&waiting, "cost-of-waiting", "", "harm or cost of postponing the decision")
	return cmd
}

// questionAndScope adds the arguments such as key=k-2 to scope, and returns the one that is left.
func questionAndScope(args []string, scope *correction.Scope) (question string, err error) {
	for _, arg := range args {
		if name, _, pair := strings.Cut(arg, "="); pair && !strings.Contains(name, " ") {
			if ok, err := term.Pair(arg, scope); err != nil {
				return "", err
			} else if ok {
				continue
			}
		}
		if question != "" {
			return "", term.Usagef(`andon incidents decisions create "does the stop stay?" --options options.json`, "A decision has only one question. Put the whole question in quotes.")
		}
		question = arg
	}
	return question, nil
}

// decisionSent sends a command about a decision and prints the decision.
func (c *command) decisionSent(cmd *cobra.Command, path string, body any, after func(*api.DecisionRecord) string) error {
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	return term.Send(c.Command, cmd, method, path, body, func(d *api.DecisionRecord) error {
		if err := c.printQuestion(d); err != nil {
			return err
		}
		if text := after(d); text != "" {
			c.Printf("%s\n", text)
		}
		return nil
	})
}

func decisionPath(id, rest string) string { return "/decisions/" + url.PathEscape(id) + rest }

func (c *command) decisionShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a decision's options or its outcome", Args: term.Exactly(1),
		Example: "  andon incidents decisions show d-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.decisionSent(cmd, decisionPath(args[0], ""), nil, func(*api.DecisionRecord) string { return "" })
		},
	}
}

func (c *command) decisionCompareCmd() *cobra.Command {
	return &cobra.Command{
		Use: "compare ID", Short: "Compare a decision's options again, using current data", Args: term.Exactly(1),
		Example: "  andon incidents decisions compare d-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.decisionSent(cmd, decisionPath(args[0], "/compare"), map[string]any{}, func(*api.DecisionRecord) string { return "" })
		},
	}
}

// optionNumber parses the number of an option or of a criterion of a decision.
func optionNumber(decision, what, text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, term.Usagef("Numbering starts at 1. To see the numbers: "+words.Command("incidents", "decisions", "show", decision), "%q is not the number of %s.", text, what)
	}
	return n, nil
}

// chosenOption returns the number of the option of a decision that text names, by number or by title.
func (c *command) chosenOption(cmd *cobra.Command, decision, text string) (int, error) {
	if _, err := strconv.Atoi(text); err == nil {
		return optionNumber(decision, "an option", text)
	}
	var d api.DecisionRecord
	if err := c.FetchPath(cmd, decisionPath(decision, ""), &d); err != nil {
		return 0, err
	}
	var all []string
	var found []int
	for i := range d.Options {
		o := &d.Options[i]
		if all = append(all, fmt.Sprintf("%d %q", o.N, o.Title)); o.Title == text {
			found = append(found, o.N)
		}
	}
	if len(found) != 1 {
		return 0, term.Usagef("Choose one of: "+strings.Join(all, ", ")+".", "%q does not match the number or title of exactly one option of decision %s.", text, decision)
	}
	return found[0], nil
}

func (c *command) decisionDoCmd() *cobra.Command {
	var reason, narrower, broader, review, wait string
	var criteria []string
	var glass bool
	var ev term.EvidenceFlags
	cmd := &cobra.Command{
		Use: "do ID [OPTION] --reason TEXT", Short: "Choose an option and apply it", Args: cobra.RangeArgs(1, 2),
		Long: `Choose an option of a decision by its number or title. Andon records the decision and makes its
changes in one transaction. New restrictions take effect immediately. Changes that loosen a
restriction wait for any approvals that they need.

You can also make the decisions of a playbook run. For example, the ID r-3.2 is the second step of
run r-3, and r-3 is the run's temporary containment.`,
		Example: `  andon incidents decisions do d-1 2 --reason "stops the leak" --not-broader "three orgs depend on it" --criterion "no leak for a day" --review 4h
  andon incidents decisions do d-1 1 --reason "a false alarm: the log shows our own test"
  andon incidents decisions do r-3.2 2 --reason "still three orgs an hour"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			option := ""
			if len(args) == 2 {
				option = args[1]
			} else if c.Interactive {
				if err := c.decisionSent(cmd, decisionPath(args[0], ""), nil, func(*api.DecisionRecord) string { return "" }); err != nil {
					return err
				}
			}
			if err := c.Need(&option, "option", "the number or title of the option"); err != nil {
				return err
			}
			n, err := c.chosenOption(cmd, args[0], option)
			if err != nil {
				return err
			}
			if err := c.Need(&reason, "--reason", "why you chose this option"); err != nil {
				return err
			}
			limit, err := term.Waiting(wait)
			if err != nil {
				return err
			}
			body := map[string]any{"option": n, "rationale": reason}
			if narrower != "" {
				body["why_not_narrower"] = narrower
			}
			if broader != "" {
				body["why_not_broader"] = broader
			}
			if len(criteria) > 0 {
				body["criteria"] = criteria
			}
			if review != "" {
				in, at, err := term.Instant("--review", review, c.Now())
				if err != nil {
					return err
				}
				if body["review_in"] = in; in == 0 {
					delete(body, "review_in")
					body["review_by"] = at
				}
			}
			return c.decide(cmd, decisionPath(args[0], "/decide"+ev.Query(term.BreakGlassQuery(glass))), body, limit)
		},
	}
	f := cmd.Flags()
	term.RequireReason(f, &reason, "why you chose this option")
	f.StringVar(&narrower, "not-narrower", "", "why a narrower option is not enough")
	f.StringVar(&broader, "not-broader", "", "why a broader option is not needed")
	f.StringArrayVar(&criteria, "criterion", nil, "condition that must be met before the correction is lifted; repeatable")
	f.StringVar(&review, "review", "", "when to be reminded to check the result, such as 30m or \"tomorrow 12:00\"")
	term.AddBreakGlass(cmd, &glass)
	ev.Add(cmd)
	term.AddWait(cmd, &wait)
	return cmd
}

// decide sends a choice and waits until the corrections that it applied are enforced.
func (c *command) decide(cmd *cobra.Command, path string, body any, limit time.Duration) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	sent := time.Now()
	var raw jsontext.Value
	if err := cl.Do(cmd.Context(), http.MethodPost, path, nil, body, &raw); err != nil {
		return err
	}
	var d api.DecisionRecord
	if err := json.Unmarshal(raw, &d); err != nil {
		return fmt.Errorf("cannot read the decision in the server's response: %w", err)
	}
	if c.Output == "json" {
		var ids []string
		for i := 0; d.Decided != nil && i < len(d.Decided.Applied); i++ {
			ids = append(ids, d.Decided.Applied[i].ID)
		}
		return errors.Join(c.JSON(raw), c.AwaitCorrections(cmd.Context(), cl, ids, sent, limit))
	}
	if err := c.printQuestion(&d); err != nil {
		return err
	}
	if d.Decided == nil { // a temporary containment was extended
		return nil
	}
	var late error
	for _, a := range d.Decided.Applied {
		err := c.Settle(cmd.Context(), cl, a.ID, sent, limit, term.Outcome{What: term.Tidy(a.Says), Undo: term.Unconverted("andon lift " + a.ID), Together: true})
		if err != nil && term.ExitCode(err) != term.ExitPending {
			return err
		}
		if err != nil {
			late = err
		}
	}
	return late
}

func (c *command) dissentCmd() *cobra.Command {
	var prefer int
	cmd := &cobra.Command{
		Use: "dissent ID [TEXT]", Short: "Permanently record that you disagree with a decision", Args: cobra.RangeArgs(1, 2),
		Example: `  andon incidents decisions dissent d-1 "the block misses the attackers" --prefer 3`,
		RunE: func(cmd *cobra.Command, args []string) error {
			text := strings.Join(args[1:], "")
			if err := c.Need(&text, "TEXT", "what you would do instead"); err != nil {
				return err
			}
			body := map[string]any{"text": text}
			if prefer != 0 {
				body["prefer"] = prefer
			}
			return c.decisionSent(cmd, decisionPath(args[0], "/dissent"), body, func(d *api.DecisionRecord) string {
				return fmt.Sprintf("Recorded your dissent in audit log entry %d.", d.Dissents[len(d.Dissents)-1].Entry)
			})
		},
	}
	cmd.Flags().IntVar(&prefer, "prefer", 0, "`number` of the option that you prefer")
	return cmd
}

func (c *command) criteriaCmd() *cobra.Command {
	var evidence string
	var unmet bool
	cmd := &cobra.Command{
		Use: "criteria ID [NUMBER --evidence TEXT]", Short: "List a decision's criteria for lifting, or mark one as met", Args: cobra.RangeArgs(1, 2),
		Example: `  andon incidents decisions criteria d-1
  andon incidents decisions criteria d-1 2 --evidence "probe 17 passed on all three gateways"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return c.showCriteria(cmd, args[0])
			}
			n, err := optionNumber(args[0], "a criterion", args[1])
			if err != nil {
				return err
			}
			if err := c.Need(&evidence, "--evidence", "how you know whether the criterion is met"); err != nil {
				return err
			}
			body := map[string]any{"criterion": n, "evidence": evidence}
			if unmet {
				body["unmet"] = true
			}
			return c.decisionSent(cmd, decisionPath(args[0], "/criteria"), body, func(d *api.DecisionRecord) string {
				if unmet {
					return ""
				}
				return fmt.Sprintf(`undo: andon incidents decisions criteria %s %d --unmet`, d.ID, n)
			})
		},
	}
	cmd.Flags().StringVar(&evidence, "evidence", "", "how you know whether the criterion is met (required with NUMBER)")
	cmd.Flags().BoolVar(&unmet, "unmet", false, "mark the criterion as not met")
	return cmd
}

func (c *command) showCriteria(cmd *cobra.Command, id string) error {
	var d api.DecisionRecord
	if err := c.FetchPath(cmd, decisionPath(id, ""), &d); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"id": d.ID, "criteria": d.Criteria})
	}
	if len(d.Criteria) == 0 {
		c.Printf("Decision %s has no criteria for lifting its corrections.\n", d.ID)
	}
	c.printCriteria(&d)
	return nil
}
