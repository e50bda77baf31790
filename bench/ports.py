"""free_ports() of the system tests, for what is measured."""

from borrowed import clusters

free_ports = clusters.free_ports
