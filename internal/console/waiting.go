package console

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	"andon/api"
)

// What waits for one person, and is answered on a page: requests that a filter holds, corrections
// to ratify, and reviews of what one operator did alone.

// holdsData are the requests that wait for a decision.
type holdsData struct {
	api.HoldList
	Wrong string
}

func (v *visit) holds() error { return showHolds(v, "") }

func showHolds(v *visit, wrong string) error {
	list, err := get[api.HoldList](v, "/holds")
	if err != nil {
		return err
	}
	return v.show("holds", "overview", "Held requests", &holdsData{list, wrong})
}

// postHold lets a held request through, or refuses it.
func postHold(v *visit) error {
	do := v.r.PostFormValue("do")
	if do != "release" && do != "reject" {
		return showHolds(v, "Choose what to do.")
	}
	_, err := post[any](v, "/holds/"+url.PathEscape(v.r.PathValue("id"))+"/"+do, api.Lift{Reason: cmp.Or(strings.TrimSpace(v.r.PostFormValue("reason")), "no reason given")}) // the caller waits
	if p := correctable(err); p != nil {
		return showHolds(v, explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo("/holds")
}

// ratifyData is the question before a correction is ratified.
type ratifyData struct {
	api.ChangePreview
	Correction api.Correction
	Reason     string
	Wrong      string
}

func (d *ratifyData) exercise() bool { return d.Correction.Exercise }

func (v *visit) ratify() error { return askRatify(v, "", "") }

func askRatify(v *visit, reason, wrong string) error {
	at := "/corrections/" + url.PathEscape(v.r.PathValue("id"))
	c, err := get[api.Correction](v, at)
	if err != nil {
		return err
	}
	p, err := post[api.ChangePreview](v, at+"/preview", api.ChangeAsk{Do: "ratify"})
	if err != nil {
		return err
	}
	return v.show("ratify", "corrections", "Ratify "+c.ID, &ratifyData{p, c, reason, wrong})
}

func postRatify(v *visit) error {
	at, reason := "/corrections/"+url.PathEscape(v.r.PathValue("id")), strings.TrimSpace(v.r.PostFormValue("reason"))
	_, err := post[api.Correction](v, at+"/ratify", api.Ratify{Reason: reason})
	if p := correctable(err); p != nil {
		return askRatify(v, reason, explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(at)
}

// reviewsShown is how many open reviews the page lists.
const reviewsShown = 50

// reviewsData are hard stops and uses of break-glass that others review: open ones, then the last
// concluded ones.
type reviewsData struct {
	api.ReviewList
	More bool         // further ones are open
	Form incidentForm // Act is the id of the review
}

func (v *visit) reviews() error { return showReviews(v, incidentForm{}) }

func showReviews(v *visit, form incidentForm) error {
	list, err := get[api.ReviewList](v, "/reviews?state=open&limit="+strconv.Itoa(reviewsShown+1))
	if err != nil {
		return err
	}
	done, err := get[api.ReviewList](v, "/reviews?state=concluded&limit="+strconv.Itoa(listed))
	if err != nil {
		return err
	}
	more := len(list.Reviews) > reviewsShown
	list.Reviews = append(list.Reviews[:min(len(list.Reviews), reviewsShown)], done.Reviews...)
	return v.show("reviews", "overview", "Reviews", &reviewsData{list, more, form})
}

// postReview concludes a review. That cannot be changed, so "not justified" has to be confirmed.
func postReview(v *visit) error {
	id := v.r.PathValue("id")
	if v.r.PostFormValue("finding") == "not_justified" && v.r.PostFormValue("confirmed") == "" {
		return showReviews(v, incidentForm{id, v.r.PostForm, ""})
	}
	_, err := post[api.Review](v, "/reviews/"+url.PathEscape(id), api.Conclusion{Finding: v.r.PostFormValue("finding"), Statement: strings.TrimSpace(v.r.PostFormValue("statement"))})
	if p := correctable(err); p != nil {
		return showReviews(v, incidentForm{id, v.r.PostForm, "Nothing was concluded: " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/reviews")
}
