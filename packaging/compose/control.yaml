data: /var/lib/andon/data
control:
  listen: 0.0.0.0:7070
  bus_listen: 0.0.0.0:4222
  tls: {mode: auto}
  bus_tls: {mode: auto}
