package schema

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Commands lists the commands and queries that the packages of billing define.
var Commands command.Set

// Tables lists the tables that the packages of billing declare.
var Tables kv.Schema
