package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func correctionEditRoutes() []route {
	return []route{
		{"GET /corrections/{id}/extend", (*visit).extendCorrection},
		{"POST /corrections/{id}/extend", (*visit).extendCorrection},
		{"GET /corrections/{id}/level", (*visit).changeStopLevel},
		{"POST /corrections/{id}/level", (*visit).changeStopLevel},
		{"GET /corrections/{id}/except", (*visit).exemptCallers},
		{"POST /corrections/{id}/except", (*visit).exemptCallers},
	}
}

// correctionEdit is a change whose values the reader enters: an extension, a stop's level or an exception.
type correctionEdit struct {
	*changeForm
	Asks    api.ChangeAsk
	Seen    string // identifies the values of the preview; "" if there are none to preview
	Button  string
	Shell   string
	Invalid string // why the values cannot be previewed
}

// Ready reports whether the previewed change can be submitted.
func (d *correctionEdit) Ready() bool { return d.Outcome() == "applied" || d.Outcome() == "waits" }

// Address returns the address of the form with its values.
func (d *correctionEdit) Address() string {
	q := url.Values{}
	for name, values := range d.Values {
		if name != "seen" && name != "preview" && name != "reason" && values[0] != "" {
			q[name] = values
		}
	}
	return d.path() + "/" + d.Asks.Do + "?" + q.Encode()
}

// readDuration reads an optional field.
func (d *correctionEdit) readDuration(name string) (correction.Duration, error) {
	text := strings.TrimSpace(d.Values.Get(name))
	if text == "" {
		return 0, nil
	}
	span, err := correction.ParseDuration(text)
	if err == nil && span <= 0 {
		err = errors.New("a duration must be longer than zero")
	}
	return span, err
}

func (v *visit) extendCorrection() error {
	form, err := v.readChangeForm()
	if err != nil {
		return err
	}
	d, c := &correctionEdit{changeForm: form, Asks: api.ChangeAsk{Do: "extend"}}, &form.Correction
	switch {
	case d.Values.Has("by") || d.Values.Has("remind"):
	case c.ExpiresAt.IsZero():
		d.Values.Set("remind", "7d")
	default:
		d.Values.Set("by", "4h")
	}
	by, badExpiry := d.readDuration("by")
	remind, badReminder := d.readDuration("remind")
	args := []string{"corrections", "extend", c.ID}
	if remind > 0 {
		d.Asks.ReviewBy = v.Now().Add(time.Duration(remind))
		d.Button, args = "Set the reminder to "+remind.String()+" from now", append(args, "--remind-in", remind.String())
	}
	if by > 0 {
		d.Asks.ExpiresAt = cmp.Or(c.ExpiresAt, v.Now()).Add(time.Duration(by))
		left := correction.Duration(max(time.Minute, d.Asks.ExpiresAt.Sub(v.Now()).Round(time.Minute)))
		d.Button, args = "Extend until "+clock(d.Asks.ExpiresAt, v.Now())+" UTC", append(args, "--for", left.String())
	}
	if err := cmp.Or(badExpiry, badReminder); err != nil {
		d.Invalid = sentence(capital(err.Error()))
	} else if by > 0 || remind > 0 {
		d.Seen = d.Asks.ExpiresAt.Format(time.RFC3339) + " " + remind.String()
		d.Shell = words.Command(append(args, "--reason", "TEXT")...)
	}
	extension := api.Extend{Reason: d.reason(), ExpiresAt: d.Asks.ExpiresAt, ReviewIn: remind}
	return v.finishEdit(d, "Extend "+c.ID, ops.Send(ops.ExtendCorrection, extension, c.ID))
}

// Levels returns the levels to which the stop can change.
func (d *correctionEdit) Levels() []choice {
	others := slicesx.Filter([]string{"L2", "L3", "L4"}, func(level string) bool { return level != d.Correction.Params.Level })
	return listLevelChoices(others...)
}

func (v *visit) changeStopLevel() error {
	form, err := v.readChangeForm()
	if err != nil {
		return err
	}
	stop := &form.Correction
	level := form.Values.Get("level")
	switch {
	case level != "":
	case stop.Level() == 3:
		level = "L4"
	default:
		level = "L3"
	}
	d := &correctionEdit{changeForm: form, Asks: api.ChangeAsk{Do: "level", Level: level}, Seen: stop.Params.Level + " " + level}
	d.Button = "Raise the stop to " + level
	if level < stop.Params.Level {
		d.Button = "Lower the stop to " + level
	}
	d.Shell = words.ChangeLevel.On(stop.ID, level, "--reason", "TEXT").Command()
	change := api.NewLevel{Level: level, Reason: d.reason()}
	return v.finishEdit(d, "Change the level of "+stop.ID, ops.Send(ops.ChangeStopLevel, change, stop.ID))
}

func (v *visit) exemptCallers() error {
	form, err := v.readChangeForm()
	if err != nil {
		return err
	}
	var conditions []string
	parse := func(name, prefix string) (values []string) {
		form.Values.Set(name, strings.Join(form.Values[name], ","))
		for value := range strings.SplitSeq(form.Values.Get(name), ",") {
			if value = strings.TrimSpace(value); value != "" {
				values, conditions = append(values, prefix+value), append(conditions, name+"="+value)
			}
		}
		return values
	}
	x := api.NewExcept{Reason: form.reason(), FromScope: form.Values.Get("from_scope") != "", Except: correction.Scope{
		Orgs: parse("org", ""), Keys: parse("key", ""), Users: parse("user", ""), Tiers: parse("tier", ""), Attributes: parse("app", "app="),
	}}
	x.OverrideCriteria = form.Values.Get("override_criteria") != ""
	asks := api.ChangeAsk{Do: "except", Except: &x.Except, FromScope: x.FromScope, OverrideCriteria: x.OverrideCriteria}
	d := &correctionEdit{changeForm: form, Asks: asks}
	if conditions == nil {
		d.Ask = whoMay(v, d.Correction.LiftedBy)
	} else {
		args := append([]string{"corrections", "except", d.Correction.ID}, conditions...)
		d.Button = "Exempt " + x.Except.Spared()
		if x.FromScope {
			d.Button, args = "Remove "+x.Except.String()+" from the scope", append(args, "--from-scope")
		}
		if x.OverrideCriteria {
			args = append(args, "--override-criteria")
		}
		d.Shell = words.Command(append(args, "--reason", "TEXT")...)
		d.Seen = d.Shell
	}
	return v.finishEdit(d, "Add an exception to "+d.Correction.ID, ops.Send(ops.ExceptFromCorrection, x, d.Correction.ID))
}

// finishEdit sends the command if the reader has submitted what was previewed. Otherwise it shows a new preview.
func (v *visit) finishEdit(d *correctionEdit, title string, command ops.Request[api.Correction]) error {
	if d.Correction.CurrentStatus.Ended() {
		return problem("changed_since", "Correction "+d.Correction.ID+" has ended, so it cannot be changed.")
	}
	switch {
	case v.r.Method != http.MethodPost || d.Values.Has("preview") || d.Seen == "":
	case d.Values.Get("seen") != d.Seen:
		d.Wrong = "Nothing was changed, because the values differ from your preview. Check the new preview and confirm again."
	case d.reason() == "":
		d.Wrong = changeNeedsReason
	default:
		_, err := send(v, command)
		if err == nil {
			return v.goTo(d.path())
		}
		p := correctable(err)
		if p == nil {
			return err
		}
		d.Wrong = "Nothing was changed. " + explained(p)
	}
	if d.Seen != "" {
		err := v.previewChange(d.changeForm, d.Asks)
		if p := correctable(err); p != nil {
			d.Invalid = explained(p)
		} else if err != nil {
			return err
		}
	}
	return v.show("correction-"+d.Asks.Do, "corrections", title, d)
}
