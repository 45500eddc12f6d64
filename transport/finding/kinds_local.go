package finding

// LocalProxyTrouble is about the proxies on applications' hosts. It is a note, because the fleet does not depend on them.
var LocalProxyTrouble = note("local-proxy-trouble", "Run `zeroctl status` on that host. If it is gone for good, run `zeroctl trust revoke proxy NAME`.")
