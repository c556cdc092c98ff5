package console

import (
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/words"
)

func (v *visit) gateways() error {
	list, err := get[api.PointList](v, "/points")
	if err != nil {
		return err
	}
	// those in trouble first, then by name
	slices.SortFunc(list.Points, func(a, b api.Point) int {
		if follows(&a) != follows(&b) {
			if follows(&b) {
				return -1
			}
			return 1
		}
		return strings.Compare(a.Name, b.Name)
	})
	return v.show("gateways", "gateways", "Gateways", &list)
}

// gatewayData is a gateway with the corrections that it lacks.
type gatewayData struct {
	api.Point
	Desired uint64 // revision that it should enforce
	Lacks   []api.Correction
	More    bool // it lacks further ones
}

func (v *visit) gateway() error {
	o, err := v.counts()
	if err != nil {
		return err
	}
	name := v.r.PathValue("name")
	at := slices.IndexFunc(o.Points, func(p api.Point) bool { return p.Name == name })
	if at < 0 {
		return problem("not_found", "there is no gateway "+api.Short(name))
	}
	d := &gatewayData{Point: o.Points[at], Desired: o.Revision}
	newer, err := get[api.CorrectionList](v, "/corrections?state=active&order=newest&brief=true&limit=20&changed_after="+strconv.FormatUint(d.Revision, 10))
	if err != nil {
		return err
	}
	d.More = newer.Next != ""
	for _, c := range newer.Corrections {
		if c.Mode != correction.Shadow {
			d.Lacks = append(d.Lacks, c)
		}
	}
	title := name
	if d.State == "stale" {
		title += " is silent"
	}
	return v.around(200, "gateway", "gateways", title, o, d)
}

// Behind returns how many orders the gateway has not enforced yet.
func (d *gatewayData) Behind() int { return int(d.Desired - min(d.Desired, d.Revision)) }

// Remove returns the command that takes the gateway off the list.
func (d *gatewayData) Remove() string { return words.Command("gateways", "remove", d.Name) }
