<!-- No appender, but the level at which some tests capture what clients log. -->
<Configuration><Loggers><Root level="info"/></Loggers></Configuration>
