@echo off
rem Runs Ccr on Windows. The commands are those of ./ccr.
setlocal
set "ROOT=%~dp0"
set "COMMAND=%~1"
if "%COMMAND%"=="" set "COMMAND=help"
where dotnet >nul 2>nul || (
  echo ccr: the .NET 11 SDK is missing: get it from https://dotnet.microsoft.com/download/dotnet/11.0 1>&2
  exit /b 2
)
set "PROJECT="
if /i "%COMMAND%"=="demo" set "PROJECT=demo\Program"
if /i "%COMMAND%"=="up" set "PROJECT=src\Node"
if /i "%COMMAND%"=="ctl" set "PROJECT=src\Ccrctl"
if "%PROJECT%"=="" (
  echo usage: ccr demo [--json] ^| up --node NAME --data DIR ^| ctl ARGS
  echo Tests and benchmarks need Linux; eng\windows-check.ps1 checks this machine.
  if /i "%COMMAND%"=="help" exit /b 0
  exit /b 2
)
set "CCR_INVOKED_AS=%~0"
if /i "%COMMAND%"=="ctl" set "CCR_INVOKED_AS=%~0 ctl"
rem All behind the command, as it was typed: shift would part the words at '=' and ','.
set REST=%*
if /i "%COMMAND%"=="up" goto up
set REST=%REST:~4%
goto run
:up
set REST=%REST:~2%
:run
dotnet run -c Release --project "%ROOT%%PROJECT%" -v q -- %REST%
