package cluster

// DockerHost returns the value of DOCKER_HOST for the engine in which the lab runs. It is "" for the default engine.
func (l *Lab) DockerHost() string { return l.docker.host }
