name: eu-gdpr
title: Personal data breach notification under the GDPR
source: >-
  Regulation (EU) 2016/679, Article 33, for controllers. If the risk is high, Article 34 also requires telling
  the data subjects without undue delay, which Andon does not track. The fields are a general outline, not the
  official form.
checked: "2026-12-19"
harms: [personal_data]
reports:
  - name: initial
    to: Supervisory authority
    due:
      - {within: 72h, from: aware_at}
fields:
  - {name: controller, label: Controller, fill: org}
  - {name: started, label: Start of the breach, fill: started_at}
  - {name: aware, label: When the controller became aware, fill: aware_at}
  - {name: description, label: Nature of the breach, fill: summary}
  - {name: harm, label: Harm recorded so far, fill: harms}
  - {name: affected, label: Who was affected, fill: affected}
  - {name: data, label: Categories and approximate numbers of data subjects and records}
  - {name: consequences, label: Likely consequences}
  - {name: response, label: Measures taken or proposed, fill: response}
  - {name: contact, label: Data protection officer or other contact}
