package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

func relatedCallerRoutes() []route {
	return []route{
		{"GET /related", (*visit).related},
		{"POST /related", postRelated},
	}
}

// relatedData is a search for related callers. It is a page of its own, and a part of an investigation.
type relatedData struct {
	Like     api.Like
	Incident string          // that a block belongs to
	List     api.RequestList // Like is nil if there is no result
	NoResult string          // why the search was not possible
	Rows     []*relatedRow
	Form     incidentForm
	Unmasked *api.Unmasking

	Reported string // the Value of the row that made the reported request

	named []string // the single users and requests that the search starts from
	page  string   // the path of the case or the investigation that shows the search; "" if it has its own page
}

// relatedShown is how many callers the page lists.
const relatedShown = 50

// newRelatedSearch reads the search from the page's address, which its forms are sent to as well.
func newRelatedSearch(q url.Values) *relatedData {
	d := &relatedData{Incident: q.Get("incident")}
	d.Like = api.Like{Like: strings.TrimSpace(q.Get("like")), Since: cmp.Or(q.Get("since"), "7d"), Common: q.Get("common") == "true", Limit: relatedShown}
	d.Like.CommonText = q.Get("common_text") == "true"
	if by := q.Get("by"); by != "" {
		d.Like.By = strings.Split(by, ",")
	}
	if strings.HasPrefix(d.Like.Like, kinds.Incident.Prefix) {
		d.Incident = d.Like.Like
	}
	return d
}

// Kinds returns the kinds of traits that can be compared.
func (*relatedData) Kinds() []string { return order.TraitKinds }

// Spans returns the periods to choose from, including the one in the address.
func (d *relatedData) Spans() []choice {
	spans := []choice{{"1h", "Last hour"}, {"24h", "Last 24 hours"}, {"7d", "Last 7 days"}, {"30d", "Last 30 days"}}
	if !slices.ContainsFunc(spans, func(c choice) bool { return c.Value == d.Like.Since }) {
		spans = append(spans, choice{d.Like.Since, d.Like.Since})
	}
	return spans
}

// By returns the kinds that were chosen, as in the address.
func (d *relatedData) By() string { return strings.Join(d.Like.By, ",") }

// Address returns the page's own address.
func (d *relatedData) Address() string {
	q := url.Values{"like": {d.Like.Like}, "since": {d.Like.Since}, "by": {d.By()}}
	if d.Like.Common {
		q.Set("common", "true")
	}
	if d.Like.CommonText {
		q.Set("common_text", "true")
	}
	if d.Incident != "" {
		q.Set("incident", d.Incident)
	}
	return "/related?" + q.Encode()
}

// SwitchCommonText returns the address of this page with the other choice about common text.
func (d *relatedData) SwitchCommonText() string {
	other := *d
	other.Like.Common = false
	other.Like.CommonText = !d.List.Like.CommonText.Included
	switch {
	case d.page == "":
		return other.Address()
	case other.Like.CommonText:
		return d.page + "?common_text=true#related"
	}
	return d.page + "#related"
}

// MayHaveCustomers reports whether the result is so wide that it probably includes ordinary customers.
func (d *relatedData) MayHaveCustomers() bool {
	like := d.List.Like
	text := like.CommonText
	return like.Widened || text != nil && text.Included && !text.Suggested && like.Others > 0
}

// Command returns the command that shows the same in a terminal.
func (d *relatedData) Command() string {
	args := []string{"requests", "related", d.Like.Like, "--since", d.Like.Since}
	if len(d.Like.By) > 0 {
		args = append(args, "--by", d.By())
	}
	if d.Like.Common {
		args = append(args, "--common")
	}
	if d.Like.CommonText {
		args = append(args, "--common-text")
	}
	return words.Command(args...)
}

// ListName returns a name for a list of the callers.
func (d *relatedData) ListName() string { return "like-" + strings.TrimPrefix(d.Like.Like, "~") }

// Users returns the pseudonyms on the page.
func (d *relatedData) Users() (users []string) {
	for _, c := range d.List.Callers {
		if c.User != "" && !slices.Contains(users, c.User) {
			users = append(users, c.User)
		}
	}
	return users
}

// More returns the number of callers that the page does not show.
func (d *relatedData) More() int64 { return d.List.CallerCount - int64(len(d.List.Callers)) }

func (d *relatedData) run(v *visit) (err error) {
	d.List, err = send(v, ops.Send(ops.FindRelatedCallers, d.Like))
	if p := unanswerable(err); p != nil {
		d.NoResult = explained(p)
		return nil
	}
	if d.List.Like != nil {
		d.Rows = d.listRows()
	}
	return err
}

// Findings returns the search in the form that the parts of an investigation take.
func (d *relatedData) Findings() *findings { return &findings{Related: d} }

func (v *visit) related() error { return showRelated(v, newRelatedSearch(v.r.URL.Query())) }

func showRelated(v *visit, d *relatedData) error {
	if d.Like.Like != "" {
		if err := d.run(v); err != nil {
			return err
		}
	}
	return v.show("related", "requests", "Related callers", d)
}

// unanswerable returns the problem of a question that can be asked in another way; nil for any
// other result.
func unanswerable(err error) *client.Problem {
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusNotFound {
		return p
	}
	return correctable(err)
}

// postRelated leads to a block of the selected callers or of a list of all, or unmasks one of them.
func postRelated(v *visit) (err error) {
	d := newRelatedSearch(v.r.URL.Query())
	reason := v.r.PostFormValue("reason")
	d.Form = incidentForm{Act: v.r.PostFormValue("do"), Values: v.r.PostForm}
	switch d.Form.Act {
	case "block":
		d.Reported = d.Form.Values.Get("reported")
		if d.Form.Values.Has("preview") {
			break
		}
		var address string
		if address, err = d.blockAddress(); err == nil {
			return v.goTo(address)
		}
	case "unmask":
		unmasking := api.NewUnmasking{User: v.r.PostFormValue("user"), Reason: reason}
		d.Unmasked, err = fetchPointer(v, ops.Send(ops.UnmaskUser, unmasking))
	case "list":
		q := d.origin()
		q.Set("reason", reason)
		list := api.NewLikeList{Like: d.Like, Name: v.trimmedField("name"), Reason: reason}
		var made api.LikeLists
		made, err = send(v, ops.Send(ops.ListRelatedCallers, list))
		if err == nil {
			for _, l := range made.Lists {
				q.Add("list", l.Name)
			}
			q["org"], q["overturned"] = made.Orgs, made.Overturned
			awaitLists(v, q["list"], waitForLists)
			return v.goTo("/related/block?" + q.Encode())
		}
	default:
		d.Form.Wrong = "Choose what to do."
	}
	if p := unanswerable(err); p != nil {
		d.Form.Wrong = explained(p)
	} else if err != nil {
		return err
	}
	return showRelated(v, d)
}
