package console

import (
	"errors"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func gatewayReportRoutes() []route {
	return []route{
		{"GET /gateways/{name}/report", (*visit).showGatewayReport},
	}
}

// gatewayReportData is a gateway's report for the last 24 hours.
type gatewayReportData struct {
	Name    string
	Report  *api.GatewayReport // nil if the gateway has none
	Problem string             // why it has none
}

// showGatewayReport has a page of its own, because the gateway's page refreshes every few seconds,
// and a report makes the gateway read a whole day of records.
func (v *visit) showGatewayReport() error {
	d := &gatewayReportData{Name: v.r.PathValue("name")}
	report, err := fetch(v, ops.Call(ops.GetPointReport, d.Name))
	var p *client.Problem
	switch {
	case err == nil:
		d.Report = &report
	case errors.As(err, &p) && (p.Code == "no_report" || p.Code == "not_answered"):
		d.Problem = p.Detail
	default:
		return err
	}
	return v.show("gateway-report", "gateways", "Report for "+d.Name, d)
}

// Command returns the command that prints the same report.
func (d *gatewayReportData) Command() string { return words.Command("gateways", "report", d.Name) }
