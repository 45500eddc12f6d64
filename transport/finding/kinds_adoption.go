package finding

// AdoptionUnfinished is about a host group between `zeroctl setup` and `zeroctl setup --arm`. It begins as announced work.
var AdoptionUnfinished = warning("adoption-unfinished", "Run `zeroctl setup --arm` on the adopted server's host. It goes on where it has stopped.")
