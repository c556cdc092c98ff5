package console

import "slices"

// route is a pattern of http.ServeMux with its handler. Each GET needs a line in consoletest.Pages.
type route struct {
	pattern string
	serve   func(*visit) error
}

// routes joins the routes that each feature lists in its own file.
func routes() []route {
	return slices.Concat(
		actuatorRoutes(),
		rollbackRoutes(),
		agentRoutes(),
		apiKeyRoutes(),
		appealRoutes(),
		approvalRoutes(),
		callerListRoutes(),
		channelRoutes(),
		correctionRoutes(),
		correctionChangeRoutes(),
		failoverRoutes(),
		correctionEditRoutes(),
		correctionListRoutes(),
		criteriaRoutes(),
		customerContactRoutes(),
		decisionRoutes(),
		drillRoutes(),
		evalRoutes(),
		filingRoutes(),
		gatewayRoutes(),
		gatewayReportRoutes(),
		holdAndReviewRoutes(),
		incidentRoutes(),
		incidentActionRoutes(),
		incidentDetailsRoutes(),
		incidentListRoutes(),
		investigationRoutes(),
		ledgerRoutes(),
		loginRoutes(),
		modelRoutes(),
		newCorrectionRoutes(),
		newRestorationRoutes(),
		noticeRoutes(),
		operatorRoutes(),
		oversightRoutes(),
		overviewRoutes(),
		passkeyRoutes(),
		passwordRoutes(),
		peerRoutes(),
		planRoutes(),
		planUploadRoutes(),
		playbookRoutes(),
		postmortemRoutes(),
		postmortemFormRoutes(),
		probeRoutes(),
		recentChangeRoutes(),
		relatedCallerRoutes(),
		transcriptSearchRoutes(),
		reportRoutes(),
		requestRoutes(),
		restorationRoutes(),
		revertRoutes(),
		runRoutes(),
		searchRoutes(),
		setupRoutes(),
		termsRoutes(),
		triageRoutes(),
		triggerRoutes(),
		usageRoutes(),
		[]route{{"GET /", (*visit).missing}},
	)
}
