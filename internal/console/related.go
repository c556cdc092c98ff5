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
	"andon/order"
)

// relatedData is the page that answers who else did the same.
type relatedData struct {
	Like     api.Like
	List     api.RequestList // Like is nil if there was no search
	Kinds    []string
	Spans    []choice
	Form     incidentForm
	Unmasked *api.Unmasking
}

var relatedSpans = []choice{{"1h", "last hour"}, {"24h", "last 24 h"}, {"7d", "last 7 days"}, {"30d", "last 30 days"}}

// likeOf reads the search from the page's address, which its forms are sent to as well.
func likeOf(q url.Values) api.Like {
	x := api.Like{Like: strings.TrimSpace(q.Get("like")), Since: cmp.Or(q.Get("since"), "7d"), Common: q.Get("common") == "true"}
	if by := q.Get("by"); by != "" {
		x.By = strings.Split(by, ",")
	}
	return x
}

// By returns the kinds that were chosen, as in the address.
func (d *relatedData) By() string { return strings.Join(d.Like.By, ",") }

// Address returns the page's own address.
func (d *relatedData) Address() string {
	q := url.Values{"like": {d.Like.Like}, "since": {d.Like.Since}, "by": {d.By()}}
	if d.Like.Common {
		q.Set("common", "true")
	}
	return "/related?" + q.Encode()
}

// Command returns the command that shows the same in a terminal.
func (d *relatedData) Command() string {
	args := []string{"requests", "--like", d.Like.Like, "--since", d.Like.Since}
	if len(d.Like.By) > 0 {
		args = append(args, "--by", d.By())
	}
	if d.Like.Common {
		args = append(args, "--common")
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

func (v *visit) related() error { return showRelated(v, &relatedData{}) }

func showRelated(v *visit, d *relatedData) error {
	d.Like, d.Kinds, d.Spans = likeOf(v.r.URL.Query()), order.TraitKinds, relatedSpans
	if !slices.ContainsFunc(d.Spans, func(c choice) bool { return c.Value == d.Like.Since }) {
		d.Spans = append(slices.Clip(d.Spans), choice{d.Like.Since, d.Like.Since})
	}
	if d.Like.Like != "" {
		var err error
		d.List, err = post[api.RequestList](v, "/requests/like", d.Like)
		if p := unanswerable(err); p != nil {
			d.Form.Wrong = cmp.Or(d.Form.Wrong, explained(p))
		} else if err != nil {
			return err
		}
	}
	return v.show("related", "requests", "Who else", d)
}

// unanswerable returns the problem of a question that can be asked in another way; nil for any
// other result.
func unanswerable(err error) *client.Problem {
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusNotFound {
		return p
	}
	return correctable(err)
}

// postRelated unmasks one of the callers, or makes a list of all and leads to the block.
func postRelated(v *visit) error {
	d := &relatedData{Form: incidentForm{Act: v.r.PostFormValue("do")}}
	d.Form.Values = v.r.PostForm
	x, reason := likeOf(v.r.URL.Query()), v.r.PostFormValue("reason")
	var err error
	switch d.Form.Act {
	case "unmask":
		d.Unmasked, err = post[*api.Unmasking](v, "/users/unmask", api.NewUnmasking{User: v.r.PostFormValue("user"), Reason: reason})
	case "list":
		q := url.Values{"reason": {reason}}
		if strings.HasPrefix(x.Like, "i-") {
			q.Set("incident", x.Like)
		}
		var made api.LikeLists
		if made, err = post[api.LikeLists](v, "/requests/like/list", api.NewLikeList{Like: x, Name: strings.TrimSpace(v.r.PostFormValue("name")), Reason: reason}); err == nil {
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
