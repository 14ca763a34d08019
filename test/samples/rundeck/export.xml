<joblist>
  <job>
    <name>Deploy Caf&#233;</name>
    <group>web</group>
    <description>Install a version &amp; restart</description>
    <timeout>1h 30m</timeout>
    <logging limit='500MB' limitAction='halt' />
    <context>
      <options preserveOrder='true'>
        <option name='app_version' values='1.10,2.0' enforcedvalues='true' value='1.10' />
        <option name='token' secure='true' valueExposed='true' value='not-to-be-copied' />
      </options>
    </context>
    <nodefilters><filter>tags: web+prod !name: web0.*</filter></nodefilters>
    <dispatch><threadcount>2</threadcount><keepgoing>false</keepgoing></dispatch>
    <schedule>
      <time seconds='0' minute='0/20' hour='03' />
      <month month='*' />
      <weekday day='2-6' />
      <year year='*' />
    </schedule>
    <notification>
      <onfailure>
        <email recipients='web@example.org, ops@example.org' subject='${job.name} failed' />
        <webhook urls='https://hooks.example.org/not-to-be-copied' />
      </onfailure>
    </notification>
    <sequence keepgoing='false' strategy='node-first'>
      <command>
        <description>Install</description>
        <script><![CDATA[#!/bin/sh
TOKEN='@option.token@' install-app "@option.app_version@" <"$1"]]></script>
        <scriptargs>/etc/${node.name}.conf</scriptargs>
        <errorhandler keepgoingOnSuccess='true'><exec>roll-back</exec></errorhandler>
      </command>
      <command>
        <jobref name='Announce'><arg line='-text &quot;now ${option.app_version}&quot;' /></jobref>
      </command>
    </sequence>
  </job>
  <job>
    <name>Announce</name>
    <context><options><option name='text' value='hello' /></options></context>
    <sequence>
      <command>
        <node-step-plugin type='localexec'>
          <configuration><entry key='command' value='wall ${option.text}' /></configuration>
        </node-step-plugin>
      </command>
    </sequence>
  </job>
</joblist>
